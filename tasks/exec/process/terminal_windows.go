package process

import "github.com/scagent/scagent/tasks"

var errNoTerminals = &Error{Code: tasks.Internal, Fault: tasks.FaultStart, Text: "a worker on Windows has no terminals; run the command without one, or choose another worker"}

func (*Terminal) applySizeLocked() {}
