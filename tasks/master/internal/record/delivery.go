package record

import "github.com/scagent/scagent/tasks"

// Delivery has the files of a task that a client has received. They stay while there is room.
type Delivery struct {
	Run     tasks.ID
	Files   []File
	ByOther bool `codec:",omitempty"` // only other users than the owner have received them
}
