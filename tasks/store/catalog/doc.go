// Package catalog defines the format of a snapshot: the frozen copy of a host's programs that
// -image mine sends to workers.
//
// Like package listing, a snapshot identifies each file by its SHA-256. But a whole system has too
// many files for a single list: 400,000 files take 17 MB. So the entries of a large directory are
// stored separately, in a catalog, which is fetched like a file's data. A worker fetches only the
// catalogs of the directories that a task enters.
//
//	Listing  a JSON blob of a few KB that lists the sections; the image's first layer
//	Section  a tree starting at the root directory, such as /usr or one installation
//	catalog  the entries below one directory
//	Content  the data of a file or of a catalog
//	Pack     a blob with a section's contents, each as one zstd frame; the image's other layers
//
// The snapshot is the union of its sections, and the listing includes the top catalog of each. Hard
// links aren't recorded, so tasks see them as separate files.
//
// [Decode] describes the byte layout of a catalog.
package catalog
