package agent

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks/exec/sandbox"
)

func TestDoctorSaysWhatMissingMountsMeanForProjects(t *testing.T) {
	lack := &sandbox.Unavailable{Reason: "the reason", Remedy: "the remedy"}

	if got := projectRemark(nil, lack); got != "" {
		t.Errorf("a host with mounts gets the remark %q", got)
	}
	if got := projectRemark(lack, nil); !strings.HasSuffix(got, "fail: the reason; the remedy") {
		t.Errorf("a host with Landlock gets the remark %q", got)
	}
	if got := projectRemark(lack, lack); !strings.Contains(got, "can change the real directory") {
		t.Errorf("a host without Landlock gets the remark %q", got)
	}
}
