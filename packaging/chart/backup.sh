#!/usr/bin/env bash
# backup.sh KEEP [OPTION OF export...]: writes the keys and the users to /backups, and leaves the KEEP newest backups.
set -euo pipefail
readonly KEEP=$1 ATTEMPTS_MAX=5
shift
cd /backups

# A file with a second name is the latest backup, or the last one before a data loss [backup-kept].
delete_old_backups() {
  find . -maxdepth 1 -name 'backup-????????T??????Z.rdb' | sort | head -n "-$KEEP" | while read -r file; do
    if [[ $(stat --format=%h "$file") -eq 1 ]]; then rm -fv "${file%.rdb}.acl" "$file"; fi
  done
}

# Space is freed first, so that a full volume recovers. A job that was killed has left its unfinished files.
find . -maxdepth 1 \( -name 'chainring-export-*.part' -o -name 'backup-*.part' \) -mmin +10 -delete
delete_old_backups

name=backup-$(date --utc +%Y%m%dT%H%M%SZ)
trap 'rm -f "$name".*.part' EXIT

# A NetworkPolicy may admit a new pod only after some seconds.
attempt=1
until chainring users save "$name.acl.part"; do
  if ((attempt == ATTEMPTS_MAX)); then exit 1; fi
  sleep $((attempt++))
done

# The export always gets the same name, because it recognizes a data loss by the file that it would replace.
chainring export latest.rdb "$@"
ln latest.rdb "$name.rdb.part" || cp latest.rdb "$name.rdb.part"
mv "$name.acl.part" "$name.acl"
mv "$name.rdb.part" "$name.rdb"
sync "$name.acl" "$name.rdb" .
echo "wrote $name.rdb and $name.acl"
delete_old_backups
