# GitHub Actions workflow for a repository of runbooks. It expects:
#   ci/pgbastion_*.deb            the package that runs on the nodes
#   runbooks/*.yaml               the runbooks
#   runbooks/tests/*.test.yaml    their tests; the sandbox job needs at least one case with `on: sandbox`
#   runbooks/state.json           from `pgbastion state export --redact --keep-names -o json`
#   runbooks/plans/NAME.params    optional: parameters of runbook NAME as a JSON object, with the reviewed plan in NAME.json
name: runbooks
on:
  pull_request:
    paths: ["runbooks/**"]
  push:
    branches: [main]

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    container: debian:13
    steps:
      # Without git, the checkout is not a repository and plans cannot be compared.
      - name: Install git
        run: |
          apt-get update -q
          apt-get install -y -q --no-install-recommends git ca-certificates
          git config --global --add safe.directory "$GITHUB_WORKSPACE"

      - uses: actions/checkout@v4

      # The same version as on the nodes: the checks and operations are those of the binary.
      - name: Install pgbastion
        run: apt-get install -y -q --no-install-recommends ./ci/pgbastion_*.deb

      # Findings appear beside the lines of the pull request. Warnings fail too.
      - name: Lint
        run: pgbastion runbook lint --strict -o github runbooks/*.yaml

      # Add --strict to fail on coverage gaps.
      - name: Test on the simulator, with coverage
        run: pgbastion runbook test runbooks --coverage --report junit=runbook-tests.xml

      # The same inputs give the same bytes: a changed plan is a difference in the review.
      - name: Plans are as they were reviewed
        run: |
          for params in runbooks/plans/*.params; do
            test -e "$params" || continue
            name="$(basename "$params" .params)"
            pgbastion runbook plan "$name" --dir runbooks --params-file "$params" --state runbooks/state.json \
              -o json --out "runbooks/plans/$name.json" || test "$?" = 2
          done
          git add --intent-to-add runbooks  # a plan that was never committed is a difference too
          git diff --exit-code -- runbooks/plans

      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: runbook-tests
          path: runbook-tests.xml

  # Real daemons and PostgreSQL servers on loopback, removed afterwards.
  sandbox:
    runs-on: ubuntu-24.04
    container: debian:13
    needs: check
    steps:
      - uses: actions/checkout@v4
      - name: Install pgbastion and PostgreSQL
        run: |
          apt-get update -q
          mkdir -p /etc/postgresql-common
          echo 'create_main_cluster = false' > /etc/postgresql-common/createcluster.conf
          apt-get install -y -q --no-install-recommends postgresql ./ci/pgbastion_*.deb
      # PostgreSQL refuses to run as root.
      - name: Test in the sandbox
        run: su postgres -s /bin/sh -c 'pgbastion runbook test runbooks --on sandbox'
