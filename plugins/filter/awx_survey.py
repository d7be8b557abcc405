# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Filter that builds an AWX job template survey from a playbook's arguments."""

from __future__ import annotations

DOCUMENTATION = r"""
name: awx_survey
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.1.0
short_description: Build the survey of an AWX job template from a playbook's arguments
description:
  - No question has a default. If AWX passes an empty answer, the variable's own default applies.
options:
  _input:
    description: The C(options) of an argument specification.
    type: dict
    required: true
"""

EXAMPLES = r"""
survey_spec: "{{ argument_specs.switchover.options | lossless.mysql_ha.awx_survey }}"
"""

RETURN = r"""
_value:
  description: The value for C(survey_spec) of C(awx.awx.job_template).
  type: dict
"""

from typing import Any, Callable, Mapping


def awx_survey(options: Mapping[str, Mapping[str, Any]]) -> dict[str, Any]:
    """Return an AWX survey with one question for each option."""
    return {"name": "", "description": "", "spec": [_question(name, option) for name, option in options.items()]}


def _question(name: str, option: Mapping[str, Any]) -> dict[str, Any]:
    choices = ["no", "yes"] if option["type"] == "bool" else list(option.get("choices", ()))
    kind = {"type": "multiplechoice", "choices": choices} if choices else {"type": "text", "min": 0, "max": 4096}
    question = {"variable": name, "question_name": option["description"], "question_description": name}
    return {**question, **kind, "required": bool(option.get("required")), "default": ""}


class FilterModule:
    """See DOCUMENTATION."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"awx_survey": awx_survey}
