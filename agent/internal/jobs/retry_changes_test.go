package jobs

import (
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

func TestRetryReplacesSetupTimeout(t *testing.T) {
	var c retryChanges
	for seconds, want := range map[float64]time.Duration{0: time.Second, 60: time.Minute} {
		c.SetupTimeoutSeconds = seconds
		task := tasks.Task{Setup: &tasks.Setup{Line: "make", Timeout: time.Second}}
		if err := c.applyShared(&task); err != nil || task.Setup.Timeout != want {
			t.Errorf("the limit is %v, %v; want %v", task.Setup.Timeout, err, want)
		}
	}

	for seconds, setup := range map[float64]*tasks.Setup{60: nil, -1: {Line: "make"}} {
		c.SetupTimeoutSeconds = seconds
		if c.applyShared(&tasks.Task{Setup: setup}) == nil {
			t.Errorf("%v seconds are accepted for the setup %v", seconds, setup)
		}
	}
}

func TestRetryOfEntrypointNeedsImageConfig(t *testing.T) {
	full := &api.ImageSpec{Name: "app", Variants: []api.ImageVariantSpec{{Cmd: []string{"serve"}}}}

	for image, accepted := range map[*api.ImageSpec]bool{full: true, {Name: "app"}: true, full.WithoutConfig(): false} {
		var c retryChanges
		c.Image = image
		if err := c.changeImage(&tasks.Task{Entrypoint: true}); (err == nil) != accepted {
			t.Errorf("image %+v: %v, want accepted = %t", image, err, accepted)
		}
		if err := c.changeImage(&tasks.Task{}); err != nil {
			t.Errorf("image %+v without an entrypoint: %v", image, err)
		}
	}
}
