package agent

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/membership"
)

func TestGossipVersionKeepsTheCommit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, version, want string }{
		{"release", "v1.2.3", "v1.2.3"},
		{"pseudo-version", "v0.0.0-20261218034112-05ffa6b12345", "v0.0.0-05ffa6b12345"},
		{"with changes", "v0.0.0-20261218034112-05ffa6b12345+dirty", "v0.0.0-05ffa6b12345+dirty"},
		{"after a release", "v1.2.4-0.20261218034112-05ffa6b12345+dirty", "v1.2.4-0.05ffa6b12345+dirty"},
		{"after a long pre-release", "v1.2.4-candidate-of-december.0.20261218034112-05ffa6b12345+dirty", "v1.2.4-candid~05ffa6b12345+dirty"},
		{"characters of several bytes", strings.Repeat("ü", 40), strings.Repeat("ü", 6) + "~" + strings.Repeat("ü", 9)},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := gossipVersion(c.version)
			if got != c.want {
				t.Errorf("gossipVersion(%q) = %q, want %q", c.version, got, c.want)
			}
			if len(got) > membership.MaxVersionBytes {
				t.Errorf("gossipVersion(%q) = %q, %d bytes; want at most %d", c.version, got, len(got), membership.MaxVersionBytes)
			}
		})
	}
}

// New reports every invalid value, so that Start does not fail because of one. It accepts a Version of
// any length.
func TestNewRejectsInvalidConfig(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, want string // want: part of the error; "" for none
		edit       func(*Config)
	}{
		{"long version", "", func(c *Config) { c.Version = "v0.0.0-20261218034112-05ffa6b12345+dirty." + strings.Repeat("x", 100) }},
		{"version with a line break", "Version", func(c *Config) { c.Version = "v1\n" }},
		{"long cluster", "Cluster", func(c *Config) { c.Cluster = strings.Repeat("c", 65) }},
		{"unknown profile", "Profile", func(c *Config) { c.Profile = "moon" }},
		{"too many slots", "Slots", func(c *Config) { c.Slots = 1 << 21 }},
		{"data too large", "document too large", func(c *Config) { c.Data = []byte(`"` + strings.Repeat("d", 300<<10) + `"`) }},
		{"seed without a host", `invalid address ":1"`, func(c *Config) { c.Join = []string{":1"} }},
		{"advertised name", "advertise", func(c *Config) { c.Advertise = "example.com" }},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := DefaultConfig()
			c.edit(&cfg)
			a, err := New(cfg)
			if err == nil {
				a.Close()
			}
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("New = %v, want an error with %q", err, c.want)
			}
		})
	}
}
