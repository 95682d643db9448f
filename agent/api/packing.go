package api

// MaxPackingBytes is the maximum length of Options.Packing and Options.Syntax.
const MaxPackingBytes = 4 << 10
