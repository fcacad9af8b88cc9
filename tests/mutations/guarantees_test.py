"""Every guarantee and rule of the manual has tests that notice when it is broken."""

import re
import unittest

import guarantees
import run

SIMULATOR = "sim/cluster_sim.cc"


class Guarantees(unittest.TestCase):
    def setUp(self):
        self.tests = {}
        for rule, test in guarantees.tagged_tests():
            self.tests.setdefault(rule, []).append(test)
        self.mutations = run.load_all()

    def test_a_rule_is_printed_with_its_own_tests_and_mutations(self):
        rule, tests, mutations = guarantees.describe("no-dirty-reply").split("\n\n")
        self.assertIn("docs/guarantees.md", rule)
        self.assertEqual(tests.split("\n  "), ["Tests:", *self.tests["no-dirty-reply"]])
        self.assertIn("replies-do-not-wait", mutations)
        self.assertNotIn("tokens-stand-still-for-a-new-owner", mutations)

    def test_tags_name_what_the_pages_have(self):
        on_page = set(guarantees.rules())
        self.assertTrue(on_page)
        self.assertEqual(set(self.tests), on_page)

    def test_a_citation_is_no_tag(self):
        self.assertEqual(guarantees.program_tags('"""As [run-once] says.\n\n[one-owner]"""\n'), ["one-owner"])
        self.assertEqual(guarantees.program_tags("// [one-owner]\nint a;\n// [run-once]\n"), ["one-owner"])
        self.assertEqual(guarantees.program_tags('// [run-once]\nTEST_CASE("a") {}\n'), [])

    def test_each_is_broken_by_a_mutation_or_seen_by_the_simulator(self):
        broken = {rule for mutation in self.mutations for rule in mutation.breaks.split()}
        for rule, tests in self.tests.items():
            self.assertTrue(rule in broken or SIMULATOR in tests, rule)

    def test_mutations_are_found_by_tests_of_their_rules(self):
        for mutation in self.mutations:
            with self.subTest(mutation.name):
                self.assertTrue(mutation.breaks or mutation.sim)
                for rule in mutation.breaks.split():
                    tests = self.tests[rule]
                    self.assertTrue(mutation.sim or any(re.search(mutation.test, test) for test in tests))


if __name__ == "__main__":
    unittest.main()
