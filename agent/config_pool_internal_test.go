package agent

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// poolAgentConfig starts from the defaults, because the member pool must not get the listeners, hooks and state of its host.
func TestEachConfigFieldIsClassedForPool(t *testing.T) {
	ofHost := strings.Fields("Cluster Version Profile Lease FixedLease SecretFile Open Network Iface Logger")
	own := strings.Fields("Name Program Roles Temporary Multicast NoRelay Retain RetainTasks RetainBytes Bind Advertise Join")
	defaults := strings.Fields(`
		NewSecretFile PKI Insecure BeaconNetwork
		Policy Slots Guest TaskEnv Resources CacheBytes Unavailable Data KeepSettings Grace IdleExit StopsWithin
		HTTP Metrics APIGroup StateDir History
		ResolveImage Hooks HookTimeout Propagate OnEvent Slog TellsTrust`)

	classed := slices.Concat(ofHost, own, defaults)
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Config]()) {
		if !slices.Contains(classed, field.Name) {
			t.Errorf("Config.%s is in no list of this test; decide whether poolAgentConfig must set it", field.Name)
		}
	}
}
