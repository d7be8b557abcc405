---
# Optional: the gates that take a second, before each commit. After `make venv`:
#     pip install pre-commit && pre-commit install
repos:
  - repo: local
    hooks:
      - id: ruff-check
        name: Lint Python with ruff
        entry: build/venv/bin/ruff check --force-exclude
        language: system
        types: [python]
      - id: ruff-format
        name: Check Python formatting (make format)
        entry: build/venv/bin/ruff format --force-exclude --check
        language: system
        types: [python]
      - id: yamllint
        name: Lint YAML with yamllint
        entry: build/venv/bin/yamllint --strict
        language: system
        types: [yaml]
      - id: leaks
        name: Check for secrets and machine-specific content
        entry: build/venv/bin/python -m pytest -q tests/gates/test_package.py -k machine_specific_content
        language: system
        pass_filenames: false
