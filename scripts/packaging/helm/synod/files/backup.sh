#!/usr/bin/env bash
# backup.sh KEEP: takes a backup, and then deletes all but the newest KEEP.
# shellcheck source-path=SCRIPTDIR source=common.sh
source "$(dirname "$0")/common.sh"

SYNOD_SERVERS=$(connect_string)
export SYNOD_SERVERS
cd /var/lib/synod
# What killed jobs have left would fill the volume.
find . -maxdepth 1 -name "$CLUSTER_NAME-*.backup.tmp-*" -mtime +0 -delete
synod backup "$CLUSTER_NAME-$(date -u +%Y%m%dT%H%M%S.%3NZ).backup"
printf '%s\n' "$CLUSTER_NAME"-????????T*Z.backup | head -n "-$1" | xargs -r rm -v --
