"""The tests of several modules on one cluster: what they ask for are the default settings.

[all-or-nothing] [new-incarnation] [agreed-slot]"""

from harness import run_together

# Those that kill processes come last.
run_together("clients_test", "metrics_test", "dashboard_test", "bad_input_test", "transactions_test", "dump_test",
             "newer_strings_test", "newer_streams_test",
             "rules_test", "join_test", "names_test", "few_files_test", "newer_redis_test")
