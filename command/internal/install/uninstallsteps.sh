# The functions of the script that uninstalls from a host. The variables as and manager are set.
# shellcheck disable=SC2154
set -e
PATH=$PATH:/usr/sbin:/sbin
user=
if [ $as = user ]; then
	export XDG_RUNTIME_DIR="${XDG_RUNTIME_DIR:-/run/user/$(id -u)}"
	user=--user
fi

# remove_service FILE VARIABLES stops the agent, and removes its service. If other machines with this home directory
# use the service, it removes only this machine's VARIABLES, and ends the script.
remove_service() {
	case $manager in
	systemd)
		systemctl $user stop scagent
		systemctl $user reset-failed scagent 2>/dev/null || true ;;
	openrc) rc-service --ifstarted scagent stop ;;
	esac >&2

	rm -f "$2"
	if [ $as = user ] && [ -d "${2%/*}" ] && ! rmdir "${2%/*}" 2>/dev/null; then
		echo "scagent-install shared"
		exit
	fi

	case $manager in
	systemd)
		systemctl $user --quiet disable scagent
		rm -f "$1" "$1.common"
		systemctl $user daemon-reload ;;
	openrc)
		rc-update -q delete scagent default || true # it may be in no runlevel
		rm "$1" ;;
	esac >&2
}

