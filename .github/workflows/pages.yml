name: Site
on:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
concurrency: pages
jobs:
  publish:
    # Off until the owner enables it: see "Releases" in CONTRIBUTING.md.
    if: vars.PUBLISH_TO_PAGES == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    permissions:
      contents: read
      pages: write
      id-token: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - run: make docs
      - uses: actions/upload-pages-artifact@v5
        with:
          path: build/docs
      - id: deployment
        uses: actions/deploy-pages@v5
