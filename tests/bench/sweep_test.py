"""`./dev bench commands` leaves out no command without saying why. No server runs here."""

import unittest

from sweep_rows import FOLDER, SIZES, Template, command_flags, read_rows

ROWS, EXCUSES = read_rows()
TIMED = {name for row in ROWS for name in row.names()}


class Rows(unittest.TestCase):
    def test_the_whole_command_table_is_read(self):
        texts = [path.read_text(encoding="utf-8") for path in (FOLDER.parent / "protocol/command/rows").glob("*.inc")]
        self.assertEqual(len(command_flags()), "".join(texts).count("COMMAND("))

    def test_each_command_has_a_row(self):
        commands = {name for name, flags in command_flags().items() if "kContainer" not in flags}
        self.assertEqual(commands - TIMED - EXCUSES.keys(), set(), "add a row to bench/sweep_rows.txt")

    def test_each_row_has_known_commands(self):
        self.assertEqual((TIMED | EXCUSES.keys()) - command_flags().keys(), set())

    def test_no_timed_command_has_an_excuse(self):
        self.assertEqual(TIMED & EXCUSES.keys(), set())

    def test_the_marks_are_known(self):
        for row in ROWS:
            self.assertRegex(row.marks, r"^(?=\w)s?[lL]?[hH]? *x?$", row.request)

    def test_a_request_changes_its_own_copy_unless_it_shares_one(self):
        def encoded(shares):
            return Template("SMOVE &set &new m{e}", SIZES["large"], shares, str).encode(7, 1)[0][1].split()[1::2]
        self.assertEqual(encoded(False), [b"SMOVE", b"key:set:7", b"key:new:7", b"m7919"])
        self.assertEqual(encoded(True), [b"SMOVE", b"key:set:shared", b"key:new:7", b"m7919"])


if __name__ == "__main__":
    unittest.main()
