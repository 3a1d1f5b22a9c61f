# Moves from real ZooKeeper servers and back.
synod_script_folder(COST 40 LABELS asan_long INPUTS proto tests/interop/curator)
