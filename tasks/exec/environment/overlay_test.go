package environment

import "testing"

func TestEffectsOfOverlaysAreRecognized(t *testing.T) {
	for _, c := range []struct {
		command, output string
		asUser, asRoot  bool
	}{
		{"git pull", "Bad owner or permissions on /etc/ssh/ssh_config.d/site.conf", true, false},
		{"git pull", "Bad owner or permissions on /home/a/.ssh/config", false, false},
		{"./share", "chgrp: changing group of 'f': Invalid argument", true, false},
		{"./share", "chgrp: changing group of 'f': Operation not permitted", false, false},
		{"sudo id", "sudo: /usr/bin/sudo must be owned by uid 0 and have the setuid bit set", true, false},
		{"./app", "fusermount3: mount failed: Operation not permitted", true, false},
		{"docker run -v $PWD:/w app", "cat: /w/data: No such file or directory", true, true},
		{"make", "docker compose up\npython: can't open file '/w/main.py'", true, true},
		{"docker run -v $PWD:/w app", "2 tests failed", false, false},
		{"cat data", "cat: data: No such file or directory", false, false},
	} {
		asUser := looksLikeOverlay(c.command, c.output, true)
		asRoot := looksLikeOverlay(c.command, c.output, false)
		if asUser != c.asUser || asRoot != c.asRoot {
			t.Errorf("%s with %q: %t for a user and %t for root, want %t and %t", c.command, c.output, asUser, asRoot, c.asUser, c.asRoot)
		}
	}
}
