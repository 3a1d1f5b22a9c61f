# Models of protocols, which Spin searches exhaustively.
synod_script_test(model_replication COMMAND replication_test.py LABELS full COST 30 SHARE SYNOD_MODEL_BOUNDS=small)
