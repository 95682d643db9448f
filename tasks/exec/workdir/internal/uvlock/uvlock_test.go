package uvlock

import "testing"

// uv 0.12 has created these files.
func TestNameMatchesUV(t *testing.T) {
	for script, want := range map[string]string{
		"/tmp/p/s.py":            "uv-9e7156fe4aabef3f.lock",
		"/tmp/p/scripts/../s.py": "uv-87957b4b1c7e5809.lock",
		"/tmp/p/a-longer-directory-name/with/more/levels/tool.py": "uv-e6bf29c086b39a78.lock",
	} {
		if got := Name(script); got != want {
			t.Errorf("Name(%q) = %q, want %q", script, got, want)
		}
	}
}
