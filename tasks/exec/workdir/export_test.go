package workdir

// ShortcutPath returns the directory of the links to attempts in root.
var ShortcutPath = shortcutPath
