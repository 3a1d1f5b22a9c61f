# Tests of the code that the Python suites share.
synod_script_test(harness_proxy COMMAND proxy_test.py)
