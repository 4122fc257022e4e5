# Opens a pull request for newer dependencies each week: one for the minor and patch versions of each kind, and one per major version.
version: 2
updates:
  - package-ecosystem: maven
    directory: /
    schedule:
      interval: weekly
    groups:
      java:
        update-types: [minor, patch]
  - package-ecosystem: npm
    directory: /testing/lint
    schedule:
      interval: weekly
    groups:
      linters:
        update-types: [minor, patch]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        update-types: [minor, patch]
