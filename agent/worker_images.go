package agent

import (
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/host"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/policy"
)

// probeInterval is how often the agent retests whether it can run images, while the host is short
// of disk space or memory.
const probeInterval = 30 * time.Second

// openMounts sets up the test of whether the worker can run container images. It waits for the result, so that no master sends a project here because it believes that this host can mount. A temporary agent, whose start somebody is waiting for, does that only if its policy requires images.
func (a *Agent) openMounts() {
	a.mounts = host.NewMounts(a.hostConfig(), a.runners.Work.Root)

	if a.requiresImages() || !a.cfg.Temporary {
		a.hasProbedImages = a.mounts.ProbeImages()
	}
	for _, f := range a.imageFindings() {
		a.logger.Warn("agent: " + f.Text + " (" + f.Remedy + ")")
	}

	a.mounts.Describe(&a.document.Document)
}

func (a *Agent) requiresImages() bool { return a.cfg.Policy.Images == policy.RequireImages }

// watchImages tests whether the worker can run images, and repeats the test until the result is
// final.
func (a *Agent) watchImages() {
	for again := !a.hasProbedImages; again; again = wake.Wait(a.ctx, a.conns.Beat(probeInterval)) {
		if final := a.probeImages(); final {
			return
		}
	}
}

// probeImages tests whether the worker can run images, and announces the result to the pool. It
// reports whether the result is final.
func (a *Agent) probeImages() (final bool) {
	final = a.mounts.ProbeImages()

	if err := a.document.change(a.mounts.Describe); err != nil && a.ctx.Err() == nil {
		a.logger.Warn("agent: can't announce a change of this host", "err", err)
	}
	return final
}

// imageFindings returns a finding if the worker requires images and cannot run them.
func (a *Agent) imageFindings() []api.Finding {
	if a.mounts == nil || !a.requiresImages() {
		return nil
	}

	lack := a.mounts.NoImages()
	if lack == nil {
		return nil
	}

	remedy := `change "images" in the -policy file`
	if lack.Remedy != "" {
		remedy = lack.Remedy
	}
	return []api.Finding{{
		Cause:  api.CauseNoImages,
		Text:   "this worker can't run programs, because its policy requires images and images don't work here: " + lack.Reason,
		Remedy: remedy,
	}}
}

// diagnoseMounts tests again whether this host supports overlays, images and mounted projects, and
// adds any problems to d.
func (a *Agent) diagnoseMounts(d *api.Diagnosis) {
	mounts := a.mounts
	if mounts == nil { // this agent isn't a worker, so report what a worker would find
		mounts = host.NewMounts(a.hostConfig(), a.home.StateDir)
		mounts.ProbeImages()
	} else {
		a.probeImages()
	}

	findings := a.imageFindings()
	d.Findings = append(d.Findings, findings...)

	if remark := projectRemark(mounts.ProbeProjects(), sandbox.ProbeProtection()); remark != "" {
		d.Remarks = append(d.Remarks, remark)
	}

	noOverlays, noImages := mounts.ProbeOverlays(), mounts.NoImages()
	if noOverlays != nil {
		d.Remarks = append(d.Remarks, "-setup is slower on this host, which can't mount overlays and must copy the setup for each task: "+noOverlays.Error())
	}
	if noImages != nil && len(findings) == 0 {
		d.Remarks = append(d.Remarks, "this host can't run tasks with -image: "+noImages.Error())
	}
}

// projectRemark returns a remark on how -project is affected if this host can't mount projects, or
// "" if noMount is nil.
func projectRemark(noMount, noProtection *sandbox.Unavailable) string {
	if noMount == nil {
		return ""
	}

	effect := "tools that saved that path will fail"
	if noProtection != nil {
		effect = "tools that saved that path can change the real directory"
	}
	return fmt.Sprintf("this host can't mount a -project at its original path, so %s: %v", effect, noMount)
}

// taskAccess returns the value of Info.TaskAccess, a sentence about what tasks can read on this
// worker.
func (a *Agent) taskAccess() string {
	isProgram := func(k string) bool { return k != string(tasks.JS) && k != string(tasks.Function) }
	lack := a.mounts.NoImages()

	switch {
	case !slices.ContainsFunc(a.document.Kinds, isProgram):
		return "tasks can't run programs on this host"
	case a.requiresImages() && lack != nil:
		return "tasks can't run programs on this host: its policy requires images, which don't work here (see: scagent doctor)"
	case a.requiresImages():
		return "tasks run programs only in images, so they can't read this host's files, but they share its kernel and network"
	}

	access := fmt.Sprintf("tasks can read every file on this host that %s can", describeUser(a.runAs))
	if a.runAs == nil {
		access += ", such as ~/.ssh"
	}

	if lack != nil && a.cfg.Policy.Images != policy.RefuseImages {
		return access + " (to limit that, run the agent or its tasks (-run-as) as a dedicated user, see: scagent help policy)"
	}
	return access + ` (to confine them to images, start the agent with a -policy file that contains {"images": "require"})`
}

// describeCaches adds the statistics of the worker's setup and image caches to i.
func (a *Agent) describeCaches(i *api.Info) {
	environments := a.runners.Environments.Stats()
	i.Environments = &api.CacheInfo{
		Entries:  environments.Entries,
		InUse:    environments.InUse,
		Bytes:    environments.Bytes,
		MaxBytes: environments.MaxBytes,
	}

	images := a.runners.Images.Stats()
	i.Images = &api.CacheInfo{Entries: images.Images, InUse: images.InUse, Bytes: images.Bytes, MaxBytes: images.MaxBytes}

	if lack := a.mounts.NoImages(); lack != nil {
		i.NoImages = lack.Reason
	}
}
