"""Locks on real processes. The modules in locks/ share one cluster with three copies.

One module runs alone with `python3 -m unittest locks.waiting_test` in this folder.

[one-owner][lock-line][waiter-leaves][all-names][shared-locks][lock-messages]
[lock-guard][guarded-connection][lock-patterns][long-lock-names][protection-travels][shared-travels]"""

from harness import run_together

# The module that kills processes comes last.
run_together("locks.waiting_test", "locks.scripts_test", "locks.protocols_test", "locks.guards_test",
             "locks.patterns_test", "locks.names_test", "locks.operators_test", "locks.failures_test")
