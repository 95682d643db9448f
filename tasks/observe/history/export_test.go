package history

var HostID = hostID
