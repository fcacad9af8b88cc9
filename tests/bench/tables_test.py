"""The tables of bench/tables.py compare with the best peer, and fit their pages."""

import pathlib
import unittest

from tables import OURS, Comparison, number, replace_parts

ROW = ("GET",)


def measured(lower_is_better):
    comparison = Comparison("get", "Figures", ("request",), lower_is_better)
    for side, values in ((OURS, (3, 2, 4)), ("Redis", (2, 2, 2)), ("Valkey", (6, 6, 6))):
        for value in values:
            comparison.add(ROW, side, value)
    return comparison


class Tables(unittest.TestCase):
    def test_the_ratio_is_to_the_best_peer(self):
        self.assertIn("| GET | 3.00 | 2.00 | 6.00 | 1.50 | 67% |", measured(lower_is_better=True).table())
        self.assertIn("| 0.50 | 67% |", measured(lower_is_better=False).table())

    def test_numbers_keep_three_digits(self):
        self.assertEqual([number(one) for one in (0.5, 9.999, 42.42, 99.99, 1234.5)],
                         ["0.50", "10.0", "42.4", "100", "1,234"])

    def test_only_the_named_part_of_a_page_is_replaced(self):
        page = "text\n<!-- bench: a -->\nold\n<!-- end -->\n<!-- bench: a b -->\nkept\n<!-- end -->\n"
        once = replace_parts(page, {"a": "\\1 new\n"})
        self.assertEqual(once, page.replace("old\n", "\n\\1 new\n\n"))
        self.assertEqual(replace_parts(once, {"a": "\\1 new\n"}), once)
        with self.assertRaises(ValueError):
            replace_parts(page, {"missing": ""})

    def test_the_readme_has_a_place_for_the_headlines(self):
        readme = (pathlib.Path(__file__).parents[2] / "README.md").read_text(encoding="utf-8")
        parts = dict.fromkeys(("headlines", "queues", "memory"), "the new table\n")
        self.assertEqual(replace_parts(readme, parts).count("the new table"), 3)


if __name__ == "__main__":
    unittest.main()
