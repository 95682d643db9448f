//go:build integration

package scenarios

import (
	"os"
	"strings"
	"testing"
)

// The rules are those of the pod security level "restricted" of Kubernetes.
func TestDaemonSetIsRestricted(t *testing.T) {
	t.Parallel()
	b, err := os.ReadFile("../../../docs/deploy/daemonset.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := string(b)
	for _, line := range []string{
		"runAsNonRoot: true", "seccompProfile: {type: RuntimeDefault}",
		"securityContext: &restricted\n            allowPrivilegeEscalation: false\n            readOnlyRootFilesystem: true\n            capabilities: {drop: [ALL]}\n",
	} {
		if !strings.Contains(text, " "+line) {
			t.Errorf("the pods lack %q", line)
		}
	}
	if containers, restricted := strings.Count(text, " image: "), strings.Count(text, " securityContext: &restricted\n")+strings.Count(text, " securityContext: *restricted\n"); containers != restricted || containers == 0 {
		t.Errorf("%d of %d containers are restricted", restricted, containers)
	}
	for _, word := range []string{"hostPath", "hostNetwork", "hostPID", "hostIPC", "hostPort", "privileged", "procMount", "sysctls"} {
		if strings.Contains(text, word+":") {
			t.Errorf("the pods use %s", word)
		}
	}
}
