// Package settingcmd has `orrery setting`, which shows and changes the settings that all members share. It does not
// touch the configuration of a single agent. Begin with the table of settings in kinds.go; confirm.go asks before a
// change deletes or moves something.
package settingcmd
