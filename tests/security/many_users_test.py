"""As many users as a cluster can have, and a thousand clients.

[shared-users] [clients-follow]"""

import pathlib
import resource
import tempfile
import unittest

from harness import Client
from support import WithUsers, password_of

USERS_MAX = 1000  # besides `default`
TEAMS = [f"team{number}" for number in range(USERS_MAX - 1)]  # and `operator`


class ManyUsers(WithUsers):
    def load(self, teams):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="chainring-test-"))) / "users.acl"
        lines = [f"user {team} on >{password_of(team)} +@all -@dangerous ~{team}:* &{team}:*\n" for team in teams]
        file.write_text(f"user operator on >{password_of('operator')} +@all ~* &*\n" + "".join(lines))
        self.run_command("users", "load", file, "--yes")

    def test_each_has_its_own_keys_and_only_those_who_are_deleted_are_closed(self):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        self.load(TEAMS)
        self.assertEqual(len(self.operator.call("ACL", "USERS")), USERS_MAX + 1)
        self.assert_refused(self.operator, "ACL", "SETUSER", "one-more", error="^ERR .*1,?000")

        clients = {team: self.connect(team, f"r{number % 2 + 1}") for number, team in enumerate(TEAMS)}
        for team, client in clients.items():
            client.send(Client.encode(("SET", f"{team}:key", team)) + Client.encode(("GET", f"{team}0:key")))
        for client in clients.values():
            self.assertEqual(client.read(), "OK")
            self.assertRegex(str(client.read()), "^NOPERM")

        kept = TEAMS[::3]
        self.load(kept)
        for team in kept:
            self.assertEqual(clients.pop(team).call("GET", f"{team}:key"), team.encode())
        for client in clients.values():
            self.assert_closed(client)


if __name__ == "__main__":
    unittest.main()
