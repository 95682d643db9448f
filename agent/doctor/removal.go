package doctor

import (
	"github.com/scagent/scagent/agent/api"
)

// staleSecretFile returns the finding for a file that has the secret from before a removal, if there is one.
func (d *Doctor) staleSecretFile() []api.Finding {
	f := d.StaleSecretFile
	if f == nil {
		return nil
	}
	return []api.Finding{finding(api.CauseSecretFile, "let the agent write the file, or put the secret file of another member in its place",
		"%s still has the secret from before scagent remove, and the new one is only in the state directory: %s", f.Path, f.Cause)}
}
