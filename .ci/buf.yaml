version: v2
modules:
  - path: proto
  - path: cmd/internal/executor/supervisorpb
  - path: cmd/internal/executor/plugin/pluginpb
lint:
  use:
    - STANDARD
  except:
    # One file, beside the package that converts it: its folder is proto/, not orrery/v1/.
    - PACKAGE_DIRECTORY_MATCH
breaking:
  use:
    - FILE
