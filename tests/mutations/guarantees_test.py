"""Every guarantee and rule of docs/consistency.md has tests that notice when it is broken."""

import re
import unittest

import guarantees
import run

SIMULATOR = "sim/cluster_sim.cc"


class Guarantees(unittest.TestCase):
    def setUp(self):
        self.tests = {}
        for number, test in guarantees.tagged_tests():
            self.tests.setdefault(number, []).append(test)
        self.mutations = run.load_all()

    def test_the_table_is_what_the_tags_say(self):
        self.assertEqual(run.read(guarantees.TABLE), guarantees.table(), "run tests/mutations/guarantees.py")

    def test_tags_name_what_the_page_has(self):
        on_page = set(guarantees.gists(run.read(guarantees.PAGE)))
        self.assertTrue(on_page)
        self.assertEqual(set(self.tests), on_page)

    def test_each_is_broken_by_a_mutation_or_seen_by_the_simulator(self):
        broken = {number for mutation in self.mutations for number in mutation.breaks.split()}
        for number, tests in self.tests.items():
            self.assertTrue(number in broken or SIMULATOR in tests, number)

    def test_mutations_are_found_by_tests_of_their_rules(self):
        for mutation in self.mutations:
            with self.subTest(mutation.name):
                self.assertTrue(mutation.breaks or mutation.sim)
                for number in mutation.breaks.split():
                    tests = self.tests[number]
                    self.assertTrue(mutation.sim or any(re.search(mutation.test, test) for test in tests))


if __name__ == "__main__":
    unittest.main()
