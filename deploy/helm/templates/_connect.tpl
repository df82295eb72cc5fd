{{/* remote.connect, or nothing. An upgrade with --reuse-values may have no value remote at all. */}}
{{- define "orrery.connect" }}{{ with get .Values "remote" }}{{ .connect }}{{ end }}{{ end }}
