# The functions of the script that uninstalls from a host. The variables as and manager are set.
# shellcheck disable=SC2154
set -e
PATH=$PATH:/usr/sbin:/sbin
user=
if [ $as = user ]; then
	export XDG_RUNTIME_DIR="${XDG_RUNTIME_DIR:-/run/user/$(id -u)}"
	user=--user
fi

# remove_service FILE stops the agent, and removes its service.
remove_service() {
	case $manager in
	systemd)
		systemctl $user stop scagent
		systemctl $user --quiet disable scagent
		rm "$1"
		systemctl $user daemon-reload
		systemctl $user reset-failed scagent 2>/dev/null || true ;;
	openrc)
		rc-service --ifstarted scagent stop
		rc-update -q delete scagent default || true # it may be in no runlevel
		rm "$1" ;;
	esac >&2
}

