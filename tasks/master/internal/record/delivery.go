package record

import "github.com/scagent/scagent/tasks"

// Delivery lists the files of a task that a client has received. The master keeps them as long as
// it has space.
type Delivery struct {
	Run     tasks.ID
	Files   []File
	ByOther bool `codec:",omitempty"` // only users other than the owner have received them
}
