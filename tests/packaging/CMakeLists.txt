# Installing, the Debian packages, and the client in other projects. Each script uses the finished build tree, builds nothing in it,
# and changes nothing outside its own directories.
if(SYNOD_SANITIZER)
  return()
endif()

synod_script_test(packaging_install COMMAND install_test.py SERVERS LABELS full)
synod_script_test(packaging_debian COMMAND debian_test.py SERVERS LABELS full TIMEOUT 900 COST 60)
synod_script_test(packaging_fetch_content COMMAND fetch_content_test.py SERVERS LABELS full TIMEOUT 900 COST 80)
