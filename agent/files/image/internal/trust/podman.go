package trust

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
)

// registriesConf is a file in the format of containers-registries.conf(5).
type registriesConf struct {
	Registry []registryTable

	// Registries is version 1 of the format.
	Registries struct {
		Insecure struct{ Registries []string }
	}
}

type registryTable struct {
	Prefix   string // default: Location
	Location string
	Insecure bool
}

// redirects reports whether the table sends requests for its prefix to a different registry.
// Insecure then applies to that other registry.
func (t registryTable) redirects() bool {
	if t.Prefix == "" || t.Location == "" {
		return false
	}
	return registryOf(t.Prefix) != registryOf(t.Location)
}

func registryOf(repository string) string {
	registry, _, _ := strings.Cut(repository, "/")
	return registry
}

// podmanUserDirs returns the user's podman configuration directories. It always includes ~/.config,
// because podman does not obey XDG_CONFIG_HOME for all its files.
func (h Host) podmanUserDirs() []string {
	return slices.Compact([]string{below(h.home, ".config/containers"), below(h.config, "containers")})
}

// podmanFiles returns the paths of registries.conf and its drop-in files. If the user has their own
// registries.conf, all system-wide files are ignored.
func (h Host) podmanFiles(s *Settings) []string {
	system := below(h.system, "containers")
	main := below(system, "registries.conf")
	dirs := append([]string{system}, h.podmanUserDirs()...)

	for _, dir := range h.podmanUserDirs() {
		own := below(dir, "registries.conf")
		if _, err := os.Stat(own); err == nil {
			main = own
			dirs = h.podmanUserDirs()
			break
		}
	}

	files := []string{cmp.Or(os.Getenv("CONTAINERS_REGISTRIES_CONF"), main)}
	for _, dir := range dirs {
		files = append(files, s.list(below(dir, "registries.conf.d"), ".conf")...)
	}
	return files
}

func (h Host) podmanTables(s *Settings) (tables []registryTable) {
	for _, file := range h.podmanFiles(s) {
		var conf registriesConf
		valid := s.decode(file, func(b []byte) error { return toml.Unmarshal(b, &conf) })
		if !valid {
			continue
		}

		tables = append(tables, conf.Registry...)
		for _, location := range conf.Registries.Insecure.Registries {
			tables = append(tables, registryTable{Location: location, Insecure: true})
		}
	}
	return tables
}

// isInsecureForPodman reports whether podman treats a repository, given as REGISTRY/NAME, as
// insecure. The table with the longest matching prefix decides, and the last one wins a tie.
func (h Host) isInsecureForPodman(s *Settings, repository string) (insecure bool) {
	longest := 0
	for _, table := range h.podmanTables(s) {
		prefix := strings.TrimRight(cmp.Or(table.Prefix, table.Location), "/")
		if len(prefix) >= longest && covers(prefix, repository) {
			longest = len(prefix)
			insecure = table.Insecure && !table.redirects()
		}
	}
	return insecure
}

// covers reports whether a prefix applies to a repository. A host without a port covers all its ports.
func covers(prefix, repository string) bool {
	if strings.HasPrefix(prefix, "*.") {
		host, _, _ := strings.Cut(registryOf(repository), ":")
		return strings.HasSuffix(host, prefix[1:])
	}
	return strings.HasPrefix(repository+"/", prefix+"/") || strings.HasPrefix(repository, prefix+":")
}
