#!/bin/sh
# Creates the user of the tasks. After an upgrade, restarts the agent if it runs. After a first
# installation, starts nothing. The agent creates its secret, so that a disk image has none.
set -e

user=scagent-task
if ! id "$user" >/dev/null 2>&1; then
	if command -v useradd >/dev/null; then
		useradd --system --user-group --no-create-home --home-dir /nonexistent --shell /sbin/nologin "$user"
	else # busybox
		addgroup -S "$user"
		adduser -S -D -H -h /nonexistent -s /sbin/nologin -G "$user" "$user"
	fi
fi

start="rc-update add scagent && rc-service scagent start"
if command -v systemctl >/dev/null; then
	start="systemctl enable --now scagent"
fi

for own in /etc/systemd/system/scagent.service /etc/init.d/scagent; do
	if grep -qs '^# scagent install' "$own"; then
		program=$(sed -nE 's/^(ExecStart|command)=([^ ]*).*/\2/p' "$own")
		echo "This host has $own and $program from \"scagent install\", which take precedence over this package."
		echo "To use the package, remove both files and reinstall it."
	fi
done

# For an upgrade, dpkg and apk pass the old version as $2, and rpm passes 2 as $1. The restart does not
# wait for the agent, because the upgrade may be a task of this agent, which waits for its tasks.
if [ -n "$2" ] || [ "$1" = 2 ]; then
	if [ -d /run/systemd/system ]; then
		systemctl daemon-reload
		systemctl --no-block try-restart scagent.service
	elif command -v rc-service >/dev/null && rc-service -q scagent status; then
		RC_SVCNAME=scagent supervise-daemon scagent --signal TERM # starts the agent again when it has ended
	fi
	exit 0
fi
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
fi
cat <<END
scagent is installed, but not started. Start the agent with: $start
It runs tasks as the user $user, and accepts them only from hosts of its own pool.
To add this host to an existing pool, run "scagent invite" there, and then here:
  scagent join -code CODE
END
