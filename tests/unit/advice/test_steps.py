# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands and the order of steps, and the advice on members that do not answer."""

from __future__ import annotations

import shlex

import pytest
from ansible.parsing.splitter import parse_kv
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice import hosts, steps
from ansible_collections.lossless.mysql_ha.plugins.module_utils.advice.steps import Advice, Step
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import state

START = steps.start(["db2"], steps.MYSQLD, "db2 cannot be reached.")
FORCE = Step(steps.LAST_SERVER, "Why.", "Go on alone.", variables={"mysql_ha_survivor": "db3"}, cost="It may lose.")


@pytest.mark.parametrize("city", ["Berlin", "New York", "Val-d'Or", "a;b$c"])
def test_value_survives_the_shell_and_ansible(city):
    command = Step(steps.CONTINUE_ALONE, "", "", variables={"mysql_ha_continue_in": city}).command
    assert parse_kv(shlex.split(command)[-1]) == {"mysql_ha_continue_in": city}


def test_site_is_limited_to_what_the_step_needs():
    assert Step(steps.CONVERGE, "", "").command.endswith(".site --limit mysql_control")
    assert Step(steps.DEPLOY, "", "", ("db1", "db2")).command.endswith(".site --limit db1,db2")


def test_steps_for_an_operator_come_last():
    wait, fix = Step(steps.WAIT, "", "Wait."), Step(steps.FIX, "", "Fix it.")
    assert steps.in_order([FORCE, fix, wait, START, START]) == (START, wait, FORCE, fix)
    assert [each.is_automatic for each in (START, wait, FORCE, fix)] == [True, True, False, False]


def test_text_has_the_alternative_with_its_cost():
    assert Advice((START,), FORCE).text == (
        "db2 cannot be reached. Start mysqld on db2 (systemctl start mysql). If that is impossible: Go on alone."
        " It may lose. Run: ansible-playbook -i inventory lossless.mysql_ha.last_server -e mysql_ha_survivor=db3"
    )


@pytest.mark.parametrize(
    ("kind", "message", "action"),
    [
        (state.REFUSED, "connection refused", steps.START),
        (state.LOGIN_FAILED, "access denied", steps.DEPLOY),
        (state.REFUSED, state.IN_PRE_START_CHECK, steps.WAIT),
        (state.REFUSED, f"{state.IN_PRE_START_CHECK} and is {state.WAITS_FOR_SPACE}", steps.FIX),
        (state.REFUSED, state.IN_RESTART_LOOP, steps.FIX),
    ],
)
def test_silent_member_is_started_only_if_that_can_help(kind, message, action):
    answer = state.NoAnswer(name="db2", kind=kind, message=message)
    assert [step.action for step in hosts.for_silent([answer], set(), set())] == [action]


def test_member_that_could_not_be_started_is_not_started_again():
    assert not list(hosts.for_silent([state.NoAnswer(name="db2", kind=state.REFUSED, message="")], {"db2"}, set()))
