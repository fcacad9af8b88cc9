"""Tests of run.py and functions.py: what they read, and that they refuse what does not fit."""

import subprocess
import tempfile
import unittest

import functions
import run

GOOD = """# a comment
name: a
breaks: new-incarnation
in: A::f
before:
| if (x)
|   y();
after: y();
target: t
test: T
"""
CODE = """#define F() {
namespace n {
template <class T> struct alignas(8) A : B<T> {
  explicit A(int x) : x_{x}, y_(x) { f(); }
  // Not f() { if (x) y(); }
  int f() const { if (x) { y(); } return 0; }
  void f(int);
  int x_ = [] { return 1; }();
};
template <class T>
void A<T>::f(int) {
  if (x)  // says why
      y();
}
int f() { if (x) y(); }
}
"""


class Parse(unittest.TestCase):
    def test_reads_lines_and_blocks(self):
        (mutation,) = run.parse(GOOD, "x.txt")
        self.assertEqual(mutation.before, " if (x)\n   y();\n")
        self.assertEqual((mutation.after, mutation.name, mutation.breaks, mutation.test),
                         ("y();", "a", "new-incarnation", "T"))

    def test_reads_several(self):
        self.assertEqual(len(run.parse(GOOD + "\n\n" + GOOD, "x.txt")), 2)

    def test_refuses_what_is_not_whole(self):
        for bad in (
            GOOD.replace("in: A::f\n", ""),
            GOOD.replace("test: T\n", ""),
            GOOD + "sim: 9\n",
            GOOD.replace("in:", "inn:"),
            "|  text\n",
        ):
            self.assertRaises(run.BadMutation, run.parse, bad, "x.txt")


class Functions(unittest.TestCase):
    def test_are_found_with_their_classes(self):
        names = [function.name for function in functions.Source(CODE).functions]
        self.assertEqual(names, ["A::A", "A::f", "A::f", "f"])


class Mutate(unittest.TestCase):
    def mutate(self, text, change=""):
        (mutation,) = run.parse(GOOD + change, "x.txt")
        return list(run.Code({"f.cc": text}).mutate(mutation).values())

    def test_finds_code_however_it_is_broken_into_lines(self):
        self.assertEqual(self.mutate(CODE), ["{\n  y();\n}"])

    def test_refuses_code_that_is_not_there_or_twice(self):
        self.assertRaises(run.BadMutation, self.mutate, "int g() { if (x) y(); }")
        self.assertRaises(run.BadMutation, self.mutate, "int A::f() { if (x) y(); if (x) y(); }")

    def test_makes_a_second_change(self):
        self.assertEqual(self.mutate(CODE, "in2: A::A\nbefore2: f();\nafter2:\n"), ["{\n  y();\n}", "{  }"])

    def test_one_program_runs_each_mutation_alone_or_none(self):
        code = run.Code({"f.h": "constexpr int f(int x) { return x + 10; }\nint main(int n, char**) { return f(n); }"})
        mutations = [run.Mutation("a", in_="f", before="10", after="20"),
                     run.Mutation("b", in_="f", before="x", after="2 * x", in2="f", before2="10", after2="30"),
                     run.Mutation("c", in_="main", before="f(n)", after="f(-n)")]
        with tempfile.TemporaryDirectory() as folder:
            run.write(f"{folder}/f.h", code.with_choice_of(mutations)["f.h"])
            run.write(f"{folder}/f.cc", '#include "f.h"\nstatic_assert(f(1) == 11);')
            subprocess.run(["c++", "-std=c++23", "-I", run.ROOT, "f.cc"], cwd=folder, check=True)
            chosen = [{}] + [{"MUTATION": str(mutation.number)} for mutation in mutations]
            self.assertEqual([subprocess.call(f"{folder}/a.out", env=one) for one in chosen], [11, 21, 32, 9])


class All(unittest.TestCase):
    def test_fit_the_code(self):
        code = run.load_code()
        for mutation in run.load_all():
            with self.subTest(mutation.name):
                code.mutate(mutation)


if __name__ == "__main__":
    unittest.main()
