package filename

import "testing"

func TestEachSystemJudgesItsOwnPaths(t *testing.T) {
	tests := []struct {
		path           string
		linux, windows bool
	}{
		{"/data", true, false},
		{`C:\data`, false, true},
		{"c:/", false, true},
		{`\\server\share`, false, true},
		{`\data`, false, false},
		{"C:data", false, false},
		{"data", false, false},
		{"", false, false},
	}
	for _, tt := range tests {
		linux, windows := IsAbs("linux", tt.path), IsAbs("windows", tt.path)
		if linux != tt.linux || windows != tt.windows {
			t.Errorf("IsAbs(%q) = %v on linux and %v on windows; want %v and %v", tt.path, linux, windows, tt.linux, tt.windows)
		}
	}
}

func TestSubstituteIsAllowed(t *testing.T) {
	tests := []struct{ goos, name, want string }{
		{"windows", "12:30.log", "12%3A30.log"},
		{"windows", `..\x`, "..%5Cx"},
		{"windows", "a?\n", "a%3F%0A"},
		{"windows", "end.", "end%2E"},
		{"windows", "aux.c", "%61ux.c"},
		{"windows", "COM1", "%43OM1"},
		{"windows", "common", "common"},
		{"windows", "größe 50%.txt", "größe 50%.txt"},
		{"darwin", "a:\xff", "a:%FF"},
		{"linux", "a:\xff", "a:\xff"},
	}
	for _, tt := range tests {
		got := Substitute(tt.goos, tt.name)
		if got != tt.want || !Allowed(tt.goos, "dir/"+got) {
			t.Errorf("Substitute(%s, %q) = %q, want the allowed name %q", tt.goos, tt.name, got, tt.want)
		}
		if allowed := Allowed(tt.goos, tt.name+"/file"); allowed != (tt.name == tt.want) {
			t.Errorf("Allowed(%s, %q) = %v", tt.goos, tt.name, allowed)
		}
	}
}
