name: Nightly

# It runs the tests that CI leaves out. An advisory can also appear without a commit.
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    uses: ./.github/workflows/ci.yml
    with:
      all: true
