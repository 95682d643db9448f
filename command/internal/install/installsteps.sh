# The functions of the script that installs on a host. The variables as, manager and bin are set.
# shellcheck disable=SC2154
set -e
umask 022
PATH=$PATH:/usr/sbin:/sbin
new='' user='' sockets=/run/scagent
if [ $as = user ]; then
	export XDG_RUNTIME_DIR="${XDG_RUNTIME_DIR:-/run/user/$(id -u)}"
	user=--user sockets=$XDG_RUNTIME_DIR/scagent
fi

# put FILE MODE WHAT replaces FILE by FILE.new, and prints what is new, unless both are equal.
put() {
	if cmp -s "$1.new" "$1"; then
		rm "$1.new"
		return
	fi
	chmod $2 "$1.new"
	mv -f "$1.new" "$1"
	new=$3
	echo "scagent-install new $3"
}

# stage FILE saves standard input as FILE.new.
stage() {
	mkdir -p "${1%/*}"
	rm -f "$1.new"
	(umask 077; cat >"$1.new")
}

# write FILE MODE WHAT is put with the contents of standard input.
write() {
	stage "$1"
	put "$@"
}

# check_replaceable FILE ends the script if the host has joined another pool since it was examined.
check_replaceable() {
	if [ -e "$1" ] && ! cmp -s "$1.new" "$1" && ! head -n 1 "$1" | grep -q '^# only on this host'; then
		rm "$1.new"
		echo "the host has just joined another pool" >&2
		exit 1
	fi
}

# keep_old FILE OLD copies a secret that is about to be replaced. With a shared home, another host may have been first.
keep_old() {
	cmp -s "$1.new" "$1" || (umask 077; sed '/^#/d' "$1" >"$2")
}

# keep_common UNIT copies a user's unit that has the same settings for all machines, before it is replaced. Other
# machines with this home directory take their settings from the copy when they are upgraded.
keep_common() {
	[ ! -e "$1" ] || grep -q 'scagent\.machines' "$1" || cp -p "$1" "$1.common"
}

# program installs the program that was copied to $bin.new.
program() {
	chmod 755 $bin.new
	$bin.new version >/dev/null # it must run here
	put $bin 755 program
}

runs() {
	case $manager in
	systemd) systemctl $user --quiet is-active scagent ;;
	openrc) rc-service -q scagent status ;;
	esac >&2
}

# is_outdated succeeds if the agent's binary has been replaced since it started.
is_outdated() {
	[ $manager = systemd ] &&
		readlink "/proc/$(systemctl $user show -p MainPID scagent | tr -dc 0-9)/exe" 2>/dev/null | grep -q ' (deleted)$'
}

# restart does not fail if the agent does: its log says why.
restart() {
	case $manager in
	systemd)
		systemctl $user daemon-reload
		systemctl $user --quiet enable scagent
		systemctl $user restart scagent || true ;;
	openrc)
		rc-update -q add scagent default
		rc-service scagent restart || true ;;
	esac >&2
}

# start starts the service if it does not run or a file is new, and ends the script when the agent answers or has
# ended. It prints the output of scagent info, or the end of the log to standard error.
start() {
	if [ "$user" ]; then
		loginctl enable-linger 2>/dev/null || echo "scagent-install note the agent stops when $(id -un) logs out, unless root runs: loginctl enable-linger $(id -un)"
	fi
	if [ "$new" ] || ! runs || is_outdated; then
		restart
	fi
	n=0
	while [ $n -lt 150 ] && runs; do
		pid=
		if [ $manager = systemd ]; then
			pid="$(systemctl $user show -p MainPID scagent | tr -dc 0-9),"
		fi
		for socket in "$sockets"/*.sock; do
			$bin info -json -addr "unix://$socket" 2>/dev/null | grep "\"pid\":$pid" && exit
		done
		n=$((n + 1))
		sleep 0.2 2>/dev/null || sleep 1
	done
	case $manager in
	systemd) journalctl $user -u scagent -n 10 -o cat --no-pager ;;
	openrc) tail -n 10 /var/log/scagent.log ;;
	esac >&2
	exit 3
}

