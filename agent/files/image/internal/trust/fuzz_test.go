package trust

import (
	"fmt"
	"testing"
)

// FuzzRegistriesConf checks that an invalid file grants nothing, and that a drop-in for the repository overrides any file.
func FuzzRegistriesConf(f *testing.F) {
	f.Add("[[registry]]\nprefix = '*.test'\ninsecure = true")
	f.Add("[[registry]]\nlocation = 'nas.test'\ninsecure = true\n[")
	f.Add("[registries.insecure]\nregistries = ['nas.test:5000/app//']")

	f.Fuzz(func(t *testing.T, conf string) {
		const repository = "nas.test:5000/app"
		const file = "etc/containers/registries.conf"

		var s Settings
		insecure := hostWith(t, files{file: conf}).isInsecureForPodman(&s, repository)
		if insecure && len(s.Ignored) > 0 {
			t.Errorf("an ignored file makes the registry insecure: %v", s.Ignored)
		}

		opposite := fmt.Sprintf("[[registry]]\nprefix = %q\ninsecure = %v", repository, !insecure)
		h := hostWith(t, files{file: conf, file + ".d/a.conf": opposite})
		if h.isInsecureForPodman(&s, repository) == insecure {
			t.Errorf("the drop-in %q has no effect", opposite)
		}
	})
}
