"""Runs the tests of users that share one cluster."""

from harness import run_together

if __name__ == "__main__":
    run_together("bad_days_test", "recommended_test", "many_users_test")
