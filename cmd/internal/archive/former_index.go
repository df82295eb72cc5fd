package archive

// formerIndex is the one object in which release 1.1.0 has kept the index of a folder. It is only read.
const formerIndex = "index"
