package jobflags

import "testing"

func TestColonOfDriveDoesNotSplitPaths(t *testing.T) {
	for name, tc := range map[string]struct {
		goos, text  string
		isFirstPart bool
		want        int
	}{
		"drive of the file":       {"windows", `C:\in\`, true, -1},
		"drive of the path":       {"windows", `.gz:D:\out\`, false, 3},
		"drive with slashes":      {"windows", `:D:/out/`, false, 0},
		"name after a drive":      {"windows", `C:\a:`, true, 4},
		"file of one letter":      {"windows", `/a:/out/`, false, 2},
		"systems without a drive": {"linux", `.gz:D:/out/`, false, 5},
	} {
		t.Run(name, func(t *testing.T) {
			if got := lastSeparator(tc.goos, tc.text, tc.isFirstPart); got != tc.want {
				t.Errorf("lastSeparator(%s, %q) = %d; want %d", tc.goos, tc.text, got, tc.want)
			}
		})
	}
}
