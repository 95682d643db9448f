package trust

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
)

type files map[string]string

// hostWith returns a host on which every name stands for 192.0.2.7.
func hostWith(t *testing.T, contents files) Host {
	t.Setenv("CONTAINERS_REGISTRIES_CONF", "")
	t.Chdir(t.TempDir())
	for file, content := range contents {
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	lookup := func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr("::ffff:192.0.2.7")}, nil
	}
	return Host{system: "etc", home: "home", config: "home/.config", lookup: lookup}
}

func TestOnlyListedRegistriesAreInsecure(t *testing.T) {
	const (
		daemon = "etc/docker/daemon.json"
		system = "etc/containers/registries.conf"
		user   = "home/.config/containers/registries.conf"
	)
	listed := func(entry string) string { return `{"insecure-registries": ["` + entry + `"]}` }
	secure := func(prefix string) string { return "[[registry]]\nprefix = '" + prefix + "'\n" }
	insecure := func(prefix string) string { return secure(prefix) + "insecure = true\n" }

	for name, c := range map[string]struct {
		files files
		want  bool
	}{
		"no settings":      {nil, false},
		"Docker":           {files{daemon: listed("nas.test:5000")}, true},
		"Docker Desktop":   {files{"home/.docker/daemon.json": listed("http://nas.test:5000")}, true},
		"other port":       {files{daemon: listed("nas.test:5001")}, false},
		"network":          {files{daemon: listed("192.0.2.0/24")}, true},
		"other network":    {files{daemon: listed("192.0.2.128/25")}, false},
		"podman":           {files{system: insecure("nas.test:5000")}, true},
		"version 1":        {files{system: "[registries.insecure]\nregistries = ['nas.test:5000']"}, true},
		"all ports":        {files{system: insecure("nas.test")}, true},
		"wildcard":         {files{system: insecure("*.test")}, true},
		"part of a name":   {files{system: insecure("nas.test:500") + insecure("nas") + insecure("")}, false},
		"other namespace":  {files{system: insecure("nas.test:5000/tea")}, false},
		"longer prefix":    {files{system: secure("nas.test:5000/team") + insecure("nas.test:5000")}, false},
		"redirection":      {files{system: insecure("nas.test:5000") + "location = 'mirror.test'"}, false},
		"insecure mirror":  {files{system: secure("nas.test:5000") + "[[registry.mirror]]\ninsecure = true"}, false},
		"drop-in":          {files{system: secure("nas.test"), user + ".d/nas.conf": insecure("nas.test")}, true},
		"file of the user": {files{system + ".d/nas.conf": insecure("nas.test"), user: ""}, false},
		"one invalid file": {files{daemon: "{", user: insecure("nas.test")}, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := hostWith(t, c.files).Read(t.Context(), "nas.test:5000", "team/app")
			if s.Insecure != c.want {
				t.Errorf("Insecure = %v, want %v; ignored: %v", s.Insecure, c.want, s.Ignored)
			}
		})
	}
}

func TestLoopbackIsInsecureAsForDocker(t *testing.T) {
	h := hostWith(t, nil)
	for _, registry := range []string{"localhost", "127.0.0.2:5000", "[::1]:5000"} {
		if !h.Read(t.Context(), registry, "app").Insecure {
			t.Errorf("%s is not insecure", registry)
		}
	}
}

func TestCurrentDirectoryDoesNotReplaceAMissingHome(t *testing.T) {
	h := hostWith(t, files{".docker/daemon.json": `{"insecure-registries": ["nas.test"]}`})
	h.home = ""

	if s := h.Read(t.Context(), "nas.test", "app"); s.Insecure || len(s.Ignored) > 0 {
		t.Errorf("settings = %+v, want none", s)
	}
}
