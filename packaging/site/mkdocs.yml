# SPDX-License-Identifier: Apache-2.0
# mkdocs.yml - the manual as a web site; see `make site`. hooks.py adds files and navigation.
site_name: Aurora
docs_dir: ../../docs
site_dir: ../../build/site
use_directory_urls: false # pages keep their depth, so links to files such as LICENSE stay right
hooks: [hooks.py]
theme:
  name: material
  font: false # the default fonts come from Google's servers
plugins: [search]
markdown_extensions:
  - toc: {permalink: true}
  - pymdownx.highlight
  - pymdownx.superfences
