"""The completion for bash, loaded into a bash: it knows every command and option that --help knows."""

import os
import re
import subprocess
import unittest

BINARY = os.environ["CHAINRING_BINARY"]
COMPLETION = os.environ["CHAINRING_COMPLETION"]


def complete(*words):
    """What bash offers after these words, of which the last one is being typed."""
    script = 'source "$1"; shift; compopt() { :; }; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _chainring;' \
             ' printf "%s\\n" "${COMPREPLY[@]}"'
    run = subprocess.run(["bash", "-euc", script, "bash", COMPLETION, "chainring", *words], capture_output=True,
                         text=True, check=True)
    return run.stdout.split()


def help_of(*command):
    """(subcommands, options) that the help lists. Only the commands that run a cluster need --help-all for that."""
    option = "--help-all" if command in [("up",), ("node",), ("router",), ("coordinator",)] else "--help"
    text = subprocess.run([BINARY, *command, option], capture_output=True, text=True, check=True).stdout
    names = re.findall(r"^  ([a-z][a-z-]*)  ", text, re.MULTILINE)
    return names, re.findall(r"^  (?:-h,)?(--[a-z-]+)", text, re.MULTILINE)


class Completion(unittest.TestCase):
    def check(self, *command):
        names, options = help_of(*command)
        offered = complete(*command, "")
        self.assertLessEqual({*names, *options}, set(offered), command)
        for name in names:
            self.check(*command, name)
        return len(options)

    def test_offers_what_help_lists_for_every_command(self):
        self.assertIn("serve-older", help_of()[0])
        self.check()
        self.assertIn("--lease-ms", complete("node", "--l"))

    def test_offers_the_values_that_can_be_listed(self):
        self.assertEqual(complete("node", "--loglevel", "w"), ["warning"])
        self.assertEqual(complete("node", "--loglevel", "=", "w"), ["warning"])
        self.assertEqual(complete("node", "--port", ""), [])
        self.assertIn("/etc", complete("up", "--dir", "/et"))

    def test_offers_files_where_they_are_arguments(self):
        self.assertIn("/etc", complete("import", "--replace", "/et"))
        self.assertIn("/etc", complete("export", "/et"))
        self.assertEqual(complete("export", "--st"), ["--still"])
        self.assertEqual(complete("status", "/et"), [])

    def test_options_of_a_command_stand_behind_its_verbs_too(self):
        self.assertIn("--no-wait", complete("reshard", "add", "n4", "--no"))
        self.assertNotIn("--no-wait", complete("rules", "add", "--no"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
