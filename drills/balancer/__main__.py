"""``python -m drills.balancer [CASE ...]``."""

import sys

from drills.balancer.run import main

sys.exit(main(sys.argv[1:]))
