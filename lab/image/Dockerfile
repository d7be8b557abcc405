# Used when LAB_BASE_IMAGE is given; without it the image is made with mmdebstrap from the same files.
ARG BASE
FROM ${BASE}
ARG MIRROR=
ARG SUITE=sid
COPY packages*.txt finish lab-init /tmp/lab/
RUN set -eu; \
    if [ -n "$MIRROR" ]; then \
        rm -f /etc/apt/sources.list.d/debian.sources; \
        echo "deb $MIRROR $SUITE main" >/etc/apt/sources.list; \
    fi; \
    printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d; chmod 0755 /usr/sbin/policy-rc.d; \
    apt-get -o Acquire::Check-Valid-Until=false update; \
    case $SUITE in sid | unstable) cat /tmp/lab/packages-sid.txt >>/tmp/lab/packages.txt ;; esac; \
    DEBIAN_FRONTEND=noninteractive xargs apt-get install -y --no-install-recommends </tmp/lab/packages.txt; \
    rm -f /usr/sbin/policy-rc.d; \
    install -m 0755 /tmp/lab/lab-init /usr/local/sbin/lab-init; \
    sh /tmp/lab/finish; \
    rm -rf /tmp/lab; apt-get clean
STOPSIGNAL SIGRTMIN+3
ENTRYPOINT ["/usr/local/sbin/lab-init"]
