package page

import (
	"fmt"
	"testing"
)

func TestHostsShowRolesAndData(t *testing.T) {
	c := newCluster(t)
	c.start("m", "-role", "master", "-bind", c.join, "-http", c.http)
	c.start("t", "-role", "tracker", "-bind", "127.0.0.1:0", "-join", c.join)
	c.start("w1", "-role", "tracker,worker,master", "-data", `{"rack":4,"gpu":"a100"}`, "-bind", "127.0.0.1:0", "-join", c.join)

	p := c.open()
	p.must(p.b.Look(1280, 660, "light"))
	p.sees(".members .data", "gpu=a100")
	p.counts(".members .row", "", 3)
	p.shoot("laptop")

	cut := p.text(`[...document.querySelectorAll('.members .row .data')]
		.filter((e) => !e.clientWidth || e.scrollWidth > e.clientWidth)
		.map((e) => e.textContent)`)
	if cut != "" {
		t.Fatalf("these roles and data are cut off at 1,280 pixels: %s", cut)
	}

	p.sees(".members .row:has(.dot.done)", "submits tasks")
	p.sees(".members .row:has(.dot.done)", "helps members join")
	p.fitsPhone()
}

func TestHostsShowGPUsInUse(t *testing.T) {
	c := newCluster(t)
	c.start("m", "-resource", "gpu=2", "-bind", c.join, "-http", c.http)

	p := c.open()
	p.must(p.b.Look(1280, 660, "light"))
	p.sees(".members .data", "gpu=2 (0 busy)")
}

func TestDialogOfAnotherHostNamesWhoHasItsGPUs(t *testing.T) {
	c := newCluster(t)
	c.start("m", "-role", "master", "-bind", c.join, "-http", c.http)
	c.start("w1", "-resource", "gpu=2", "-bind", "127.0.0.1:0", "-join", c.join)

	p := c.open()
	p.sees(".members .data", "gpu=2 (0 busy)")
	c.run("submit", "-detach", "-need", "gpu=1", "sleep", "600")

	p.click(".members .row", "w1")
	p.sees("dialog.member li", "gpu: 1 of 2 in use by ")
	p.sees("dialog.member li", "@m (1)")
}

func TestHostsAreFoundAsTheirRowsShowThem(t *testing.T) {
	c := newCluster(t)
	c.start("m", "-data", `{"disk":"ssd"}`, "-bind", c.join, "-http", c.http)
	c.start("w1", "-data", `{"disk":"nvme"}`, "-bind", "127.0.0.1:0", "-join", c.join)

	p := c.open()
	p.must(p.b.Look(1600, 660, "light"))
	p.sees(".members .data", "disk=nvme")
	p.sees(".members .row .load", " on ")
	p.write("#where", "disk=ssd")
	p.sees("#explanation", "1 host with “disk=ssd”")
	p.lacks(".members .row", "w1")
}

func TestLongHostNamesAreShownWhole(t *testing.T) {
	c := newCluster(t)
	c = c.at("lab-workstation-01", c.http)
	c.start("lab-workstation-01", "-bind", c.join, "-http", c.http)
	c.start("lab-workstation-02", "-bind", "127.0.0.1:0", "-join", c.join)

	p := c.open()
	p.counts(".members .row", "lab-workstation", 2)
	for _, width := range []int64{1024, 1280, 1366, 1920} {
		p.must(p.b.Look(width, 660, "light"))
		p.shoot(fmt.Sprint(width))
		cut := p.text(`[...document.querySelectorAll('.members .row .name')].filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.title)`)
		if cut != "" {
			t.Errorf("these names are cut off at %d pixels: %s", width, cut)
		}
	}
}

func TestHostsAreFoundByTheirGPUs(t *testing.T) {
	c := newCluster(t)
	c.start("m", "-role", "master", "-bind", c.join, "-http", c.http)
	c.start("w1", "-resource", "gpu=2", "-bind", "127.0.0.1:0", "-join", c.join)

	p := c.open()
	p.sees(".members .data", "busy")
	p.write("#where", "gpu=2")
	p.sees("#explanation", "1 host with “gpu=2”")
	p.sees(".members .row", "w1")
}
