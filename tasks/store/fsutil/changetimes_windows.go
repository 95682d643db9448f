package fsutil

import (
	"slices"

	"golang.org/x/sys/windows"
)

// KeepsChangeTimes reports whether the file system of a path is known to give a file a new change time with each write.
func KeepsChangeTimes(path string) bool {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return false
	}

	var volume, system [windows.MAX_PATH + 1]uint16
	if err := windows.GetVolumePathName(name, &volume[0], uint32(len(volume))); err != nil {
		return false
	}
	if err := windows.GetVolumeInformation(&volume[0], nil, 0, nil, nil, nil, &system[0], uint32(len(system))); err != nil {
		return false
	}

	isLocal := windows.GetDriveType(&volume[0]) != windows.DRIVE_REMOTE // a share may claim any file system
	return isLocal && slices.Contains([]string{"NTFS", "ReFS"}, windows.UTF16ToString(system[:]))
}
