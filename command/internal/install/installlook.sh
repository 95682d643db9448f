{
say() { echo "scagent-install $*"; }
PATH=$PATH:/usr/sbin:/sbin
say system "$(uname -sm)"
say flags "$(sed -n '/^flags/{s/.*://p;q;}' /proc/cpuinfo)"
bin=/usr/local/bin/scagent # -prefix replaces the directory
if [ "$(id -u)" = 0 ]; then
	as=root
elif sudo -n sh -c :; then
	as=sudo
else
	as=user bin=.local/bin/scagent
	export XDG_RUNTIME_DIR="${XDG_RUNTIME_DIR:-/run/user/$(id -u)}"
fi
say as $as
if [ $as = user ]; then
	systemctl --user show-environment >&2 && say manager systemd
elif [ -d /run/systemd/system ]; then
	say manager systemd
elif [ -x /sbin/openrc-run ]; then
	say manager openrc
fi
if [ -e /usr/lib/systemd/system/scagent.service ] || apk info -e scagent >&2; then
	say packaged
fi
if [ $as = user ]; then
	service=.config/systemd/user/scagent.service secret=.config/scagent/secret
elif [ -d /run/systemd/system ]; then
	service=/etc/systemd/system/scagent.service secret=/etc/scagent/secret
else
	service=/etc/init.d/scagent secret=/etc/scagent/secret
fi
sudo=
[ $as != sudo ] || sudo='sudo -n'
$sudo sh -c "test -e $secret" && say secret
if [ -e $service ]; then
	say service # even if the file is empty or unreadable
	$sudo sh -c "sed 's/^/scagent-install service /' $service"
	echo
fi
say version "$($bin version)"
} </dev/null 2>/dev/null
