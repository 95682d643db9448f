#!/bin/sh
# When dpkg purges the package, removes the agent's state and secret, and the user of the tasks.
# rpm and apk cannot purge, so they keep all three.
set -e

if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
fi
if [ "$1" = purge ]; then
	rm -rf /var/lib/scagent /etc/scagent/secret
	for suffix in unasked old lock join guest envelope; do
		rm -f "/etc/scagent/secret.$suffix"
	done
	rmdir /etc/scagent 2>/dev/null || : # it may contain the administrator's files
	if id scagent-task >/dev/null 2>&1; then
		userdel scagent-task
	fi
fi
