{
say() { printf 'scagent-install %s\n' "$*"; }
login_path=$PATH
PATH=$PATH:/usr/sbin:/sbin
say system "$(uname -sm)"
say flags "$(sed -n '/^flags/{s/.*://p;q;}' /proc/cpuinfo)"
say home "$PWD"
bin=/usr/local/bin/scagent # -prefix replaces the directory
may_sudo=true # false in an installation without ssh
user=

service=/etc/init.d/scagent
[ ! -d /run/systemd/system ] || service=/etc/systemd/system/scagent.service
[ ! -e $service ] || say root-service
variables=/etc/scagent/service.env

# Machines that share a home directory share a user's unit, which reads the settings of each from a file. A machine
# without that file has no service, unless the unit once had common settings for all.
user_unit=.config/systemd/user/scagent.service
machines=.config/systemd/user/scagent.machines
machine=$(systemd-id128 machine-id || cat /etc/machine-id)
case $machine in *[!0-9a-f]*) machine= ;; esac
user_variables=$machines/${machine:-unknown}
user_service=$user_unit
if grep -q 'scagent\.machines' $user_unit && [ ! -e "$user_variables" ]; then
	user_service=$user_unit.common
fi

# A user who has only a service of their own keeps it, even with sudo.
if [ "$(id -u)" = 0 ]; then
	as=root
elif $may_sudo && { [ -e $service ] || [ ! -e $user_service ]; } && sudo -n sh -c :; then
	as=sudo
else
	as=user bin=.local/bin/scagent service=$user_service variables=$user_variables user=--user
	export XDG_RUNTIME_DIR="${XDG_RUNTIME_DIR:-/run/user/$(id -u)}"
fi
say as $as
sudo=
[ $as != sudo ] || sudo='sudo -n'

manager=
if [ $as = user ]; then
	systemctl --user show-environment >&2 && manager=systemd
elif [ -d /run/systemd/system ]; then
	manager=systemd
elif [ -x /sbin/openrc-run ]; then
	manager=openrc
fi
say manager $manager
case $manager in
systemd) systemctl $user --quiet is-active scagent ;;
openrc) $sudo rc-service -q scagent status ;;
*) false ;;
esac >&2 && say running
if [ -e /usr/lib/systemd/system/scagent.service ] || apk info -e scagent >&2; then
	say packaged
fi
if [ -e $service ]; then
	say service # even if the file is empty or unreadable
	$sudo sh -c "sed 's/^/scagent-install service /' $service"
	echo
	$sudo sh -c "sed 's/^/scagent-install variable /' $variables"
	echo
fi

# setting NAME VALUE prints a variable of the installed service, or VALUE if there is no service.
setting() {
	if [ -e $service ] && [ -e "$variables" ]; then
		sed -n "s/^$1=\"\(.*\)\"\$/\1/p" "$variables" | sed 's/\\\(.\)/\1/g'
	elif [ -e $service ]; then
		sed -n "s/^Environment=\"$1=\(.*\)\"\$/\1/p" $service | sed 's/%%/%/g; s/\\\(.\)/\1/g'
	else
		printf %s "$2"
	fi
}
config=/etc/scagent
if [ $as = user ]; then
	say machine "$machine"
	for file in "$machines"/*; do
		[ ! -e "$file" ] || [ "$file" = "$variables" ] || say other-machine
	done
	! grep -q 'scagent\.machines' $user_unit || sed 's/^/scagent-install shared-unit /' $user_unit
	echo
	say edited-variables "$(sed -n 's/^Environment=//p' $user_unit.d/*.conf | tr '\n' ' ')"

	config_home=$(setting XDG_CONFIG_HOME "$XDG_CONFIG_HOME")
	config=${config_home:-.config}/scagent
	say login-path "$login_path"
	say PATH "$(setting PATH "$login_path")"
	say XDG_CONFIG_HOME "$config_home"
	say XDG_STATE_HOME "$(setting XDG_STATE_HOME "$XDG_STATE_HOME")"
	say XDG_CACHE_HOME "$(setting XDG_CACHE_HOME "$XDG_CACHE_HOME")"
fi

# show FILE prints a file that only root may be able to read.
show() { $sudo sh -c 'cat "$0"' "$1"; }
if show "$config/config.json" | grep -Eq '^[^#/]*"(open|insecure)" *: *true' ||
	systemctl $user show -p Environment scagent | grep -Eiq 'SCAGENT_(OPEN|INSECURE)=[1t]'; then
	say open
fi

# The secrets stay on this host. Only their kinds and their SHA-256 sums are printed.
say secret-file "$config/secret"
if $sudo sh -c 'test -e "$0" || test -h "$0"' "$config/secret"; then
	say secret "$(show "$config/secret" | sed -n '1s/^# only on this host.*/replaceable/p')"
	show "$config/secret" | tr '[:upper:]' '[:lower:]' | sed -n 's/^[^#]*\(sc[kw]1-[a-z0-9-]*\).*/\1/p' | while read -r key; do
		say key "${key%%-*}" "$(printf %s "$key" | { sha256sum || shasum -a 256 || sha256; } | cut -c 1-64)"
	done
fi
state=/var/lib/scagent
[ $as != user ] || state=$(setting XDG_STATE_HOME "$XDG_STATE_HOME")
[ $as != user ] || state=${state:-.local/state}/scagent
$sudo sh -c 'ls "$0"/*/keepers.json' "$state" >&2 && say keepers
say version "$($bin version)"
} </dev/null 2>/dev/null
