//go:build integration && linux

package endtoend

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

const (
	smallDiskMiB   = 64
	smallBudgetMiB = 40
	smallState     = "/var/lib/small/state"
)

// smallWorker starts a master, and a worker with a small disk that its budget can mostly fill.
func smallWorker(t *testing.T) (submitter *project, worker *host) {
	hosts := newLab(t).hosts(2)
	for _, h := range hosts {
		h.Env = append(h.Env, systemPath)
	}

	worker = hosts[1]
	worker.sh(fmt.Sprintf("mkdir /var/lib/small && mount -t tmpfs -o size=%dm,mode=755 tmpfs /var/lib/small", smallDiskMiB)).ok(t)

	master := hosts[0].agent("-name", "m", "-role", "master")
	size := fmt.Sprint(smallBudgetMiB, "MiB")
	assemble(t, patience, master, worker.agent("-name", "w", "-slots", "1", "-state-dir", smallState, "-cache-size", size))
	return newProject(hosts[0]), worker
}

// packImage writes image.tar, with the host's shell and the file data.
func packImage(p *project) {
	p.sh(`tar -chf layer.tar data /bin/sh $(ldd /bin/sh | grep -o '/[^ ]*\.so[^ ]*')`)
	digest := strings.Fields(p.sh("sha256sum layer.tar"))[0]

	p.write("manifest.json", `[{"Config":"config.json","Layers":["layer.tar"]}]`)
	p.write("config.json", fmt.Sprintf(`{"os":"linux","architecture":%q,"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}`, runtime.GOARCH, digest))
	p.sh("tar -cf image.tar manifest.json config.json layer.tar")
}

func TestSmallDiskServesTenTimesItsSize(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	need(t, "git", "ldd")

	p, worker := smallWorker(t)
	inCaches := func(command string) string {
		return newProject(worker).sh("cd " + smallState + " && " + command + " blobs env images git || true")
	}

	// Setups, images and repositories stay for a minute, whatever the budget.
	awaitBudget := func() {
		t.Helper()
		eventually(t, time.Minute+patience, "the caches are within the budget", func() (bool, any) {
			usage := strings.TrimSpace(inCaches("du -smc"))
			var total int
			_, err := fmt.Sscan(usage[strings.LastIndex(usage, "\n")+1:], &total)
			return err == nil && total <= smallBudgetMiB+1, usage // du also counts markers, and rounds up
		})
	}

	const (
		entryMiB = 10
		kinds    = 4
		rounds   = 10 * smallDiskMiB / (kinds * entryMiB)
	)
	newData := fmt.Sprintf("head -c %dM /dev/urandom >data", entryMiB)

	for round := range rounds {
		// With one attempt, the room must be there before the program starts.
		p.sh(newData)
		p.sh("scagent map -attempts 1 -in data -array 1-2 -- sh -c 'test -s data'")
		p.sh(fmt.Sprintf("scagent submit -attempts 1 -setup '%s # %d' -- test -s data", newData, round))

		packImage(p)
		p.sh("scagent submit -attempts 1 -image ./image.tar -- /bin/sh -c 'test -s /data'")

		repo := fmt.Sprint(p.dir, "/repo", round)
		p.sh(fmt.Sprintf("git init -q -b main %s && mv data %[1]s && cd %[1]s && git -c core.compression=0 add . && "+
			"git -c user.name=t -c user.email=t@localhost commit -q -m one", repo))
		p.sh(fmt.Sprintf("scagent submit -attempts 1 -git file://%s -- test -s data && rm -rf %[1]s", repo))

		switch round % 8 {
		case 1: // it leaves no file
			p.sh(`scagent submit -shell 'head -c 50M /dev/zero >f || { rm f; exit 1; }'`)
		case 3: // it leaves no message
			p.sh(`scagent submit -shell 'head -c 50M /dev/zero >f 2>/dev/null'`)
		case 5:
			inCaches("rm -rf")
		case 7:
			awaitBudget()
		}
	}
}
