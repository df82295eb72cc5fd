package plan

import ()
