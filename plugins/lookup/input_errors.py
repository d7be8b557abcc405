# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lookup with which every playbook checks the user's input before it contacts a host."""

from __future__ import annotations

DOCUMENTATION = r"""
name: input_errors
author: lossless.mysql_ha maintainers (@lossless-mysql-ha)
version_added: 0.3.0
short_description: List the mistakes in the variables that must stop a playbook
description:
  - Checks the extra variables and those of the cluster's hosts for unknown names, empty targets, values that were cut
    at a space, and one-run permissions in the inventory. See C(docs/validation.md).
  - Returns the findings that stop the given playbook, and shows the others as warnings.
  - Checks the services' settings and the certificates that the playbook would install.
  - For V(validate) it also checks all values, and returns every finding.
options:
  _terms:
    description: The name of one of the collection's playbooks.
    type: list
    elements: str
    required: true
"""

EXAMPLES = r"""
- name: Refuse misspelt variables as the playbook switchover does
  ansible.builtin.fail:
    msg: "{{ item }}"
  loop: "{{ query('lossless.mysql_ha.input_errors', 'switchover') }}"
  run_once: true
"""

RETURN = r"""
_raw:
  description: The error messages.
  type: list
  elements: str
"""

import functools
from typing import Any, Iterator, Mapping

from ansible import context
from ansible.errors import AnsibleError, AnsibleLookupError
from ansible.plugins.loader import lookup_loader
from ansible.plugins.lookup import LookupBase
from ansible.utils.display import Display
from ansible.utils.vars import load_extra_vars

from ..plugin_utils import deployment_check, input_rules, inventory_check, schema, yaml_numbers
from ..plugin_utils.ansible_versions import decrypt, require_supported
from .hosts import GROUP_VARIABLES


class LookupModule(LookupBase):
    """See DOCUMENTATION."""

    def run(self, terms: Any, variables: Any = None, **kwargs: Any) -> list[str]:
        """Return the errors, and show the warnings."""
        require_supported()
        if len(terms) != 1 or terms[0] not in schema.PLAYBOOKS:
            raise AnsibleLookupError(f"Name one of these playbooks: {', '.join(schema.PLAYBOOKS)}.")
        playbook, hostvars, current = terms[0], variables["hostvars"], variables["inventory_hostname"]
        hosts_by_kind, selection_errors = self._select_hosts(playbook, variables)
        hosts = dict.fromkeys(host for each in hosts_by_kind.values() for host in each) or [current]
        inventory = {host: hostvars.raw_get(host) for host in hosts}
        own = inventory.get(current) or hostvars.raw_get(current)
        # What a task sees beyond its host's variables comes from the play, or from the playbook that imports it.
        run = {name: variables[name] for name in variables if _is_of_play(name, variables, own)}
        run.update(load_extra_vars(self._loader))

        @functools.cache
        def get_templar(host: str) -> Any:
            return self._templar.copy_with_new_env(available_variables={**inventory[host], **run, "hostvars": hostvars})

        def read(host: str, name: str) -> Any:
            return decrypt(get_templar(host).template(run[name] if name in run else inventory[host].get(name)))

        arguments = [each for each in context.CLIARGS.get("extra_vars") or () if each]
        given = input_rules.Input(
            run,
            inventory,
            readers={host: functools.partial(read, host) for host in hosts},
            arguments=[each for each in arguments if each[0] not in "@[{"],
            groups=[group for group, members in variables["groups"].items() if members],
        )
        files = yaml_numbers.list_files(
            [*(variables.get("ansible_inventory_sources") or ()), *(each[1:] for each in arguments if each[0] == "@")],
            context.CLIARGS.get("args") or (),
            [*hosts, *given.groups],
        )
        threshold, errors = input_rules.choose_threshold(playbook, given), []
        for finding in (*input_rules.find_all(playbook, given), *yaml_numbers.find_misread_numbers(files, given)):
            if finding.severity >= threshold:
                errors.append(finding.message)
            else:
                Display().warning(finding.message)
        if playbook == "validate":
            errors += selection_errors
            errors += inventory_check.find_errors(hosts_by_kind, {host: get_templar(host) for host in hosts})
        if not errors:
            views = {host: deployment_check.Host(get_templar(host), self._loader) for host in hosts}
            errors += deployment_check.find_errors(
                playbook, hosts_by_kind, views, variables.get("ansible_play_hosts_all", hosts)
            )
        return list(dict.fromkeys(errors))

    def _select_hosts(self, playbook: str, variables: Mapping[str, Any]) -> tuple[dict[str, list[str]], list[str]]:
        """Return the cluster's hosts by kind, and the errors of selecting them, which matter only to their plays."""
        lookup = lookup_loader.get("lossless.mysql_ha.hosts", loader=self._loader, templar=self._templar)
        cached = {**variables, "hostvars": _CachedHostVars(variables["hostvars"])}
        found: dict[str, list[str]] = {kind: [] for kind in GROUP_VARIABLES}
        errors = []
        for kind in found:
            # There may be hundreds of application hosts, and only these playbooks configure them.
            if kind == "application" and playbook not in ("validate", "site", "router"):
                continue
            try:
                found[kind] = lookup.run([kind], cached, optional=True, skippable=True)
            except AnsibleError as error:
                errors.append(str(error))
        return found, errors


def _is_of_play(name: str, variables: Mapping[str, Any], own: Mapping[str, Any]) -> bool:
    if name not in own:
        # Ansible adds the current host's address, which is not that of the others.
        return name not in ("vars", "hostvars", "ansible_host", "ansible_ssh_host")
    # Only plain values are compared: a comparison would decrypt a vaulted one.
    is_plain = name in schema.list_names() and all(isinstance(each[name], (str, int)) for each in (variables, own))
    return is_plain and variables[name] != own[name]


class _CachedHostVars(Mapping):
    """A cache in front of ``hostvars``, because Ansible merges a host's variables anew on every access."""

    def __init__(self, hostvars: Mapping[str, Any]) -> None:
        self._hostvars, self._get = hostvars, functools.cache(hostvars.__getitem__)

    def __getitem__(self, host: str) -> Any:
        return self._get(host)

    def __iter__(self) -> Iterator[str]:
        return iter(self._hostvars)

    def __len__(self) -> int:
        return len(self._hostvars)
