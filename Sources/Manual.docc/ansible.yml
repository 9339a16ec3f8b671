# The cluster of "Get started", on the machines of the group web, which have raft, nginx and curl installed.
# To change it, edit the words or the group, and run this again. To remove a flag, add --without.
# To remove a machine or to change the timing, use raftctl update by hand first, because the order matters.
# With --check, raftctl gets --dry-run. The other machines then try the present invitation, if there is a cluster.
- hosts: web
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    words: web {{ groups.web | join(' ') }} --floating-ip 10.0.1.99/24 --check-command 'curl -fsS localhost'
  tasks:
    - stat: {path: /etc/raft/web.json}
      register: file
    - group_by: {key: "has_cluster_{{ file.stat.exists }}"}
      changed_when: false
    - set_fact:
        # A replaced machine joins, even if it is the first of the group.
        source: "{{ (groups.has_cluster_True | default(groups.web))[0] }}"
        dry_run: "{{ '--dry-run' if ansible_check_mode else '' }}"
        untried: "{{ '--untried-check' if '--untried-check' in words else '' }}"
    - command: raftctl init {{ dry_run }} {{ words }}
      when: inventory_hostname == source and not file.stat.exists
      check_mode: false
    # After a dry run of init, there is nothing to update or to join.
    - meta: end_play
      when: ansible_check_mode and 'has_cluster_True' not in groups
    - command: raftctl update --json {{ dry_run }} {{ words }}
      when: inventory_hostname == source
      check_mode: false
      register: update
      changed_when: update.rc == 0 and (update.stdout | from_json).changed
    - command: raftctl invite web
      when: inventory_hostname == source
      check_mode: false
      register: invitation
      changed_when: false
      failed_when: false
      no_log: true  # An invitation has the key. This also hides an error, so the next task shows it.
    - fail: {msg: "{{ invitation.stderr or invitation.msg }}"}
      when: inventory_hostname == source and invitation.rc != 0
    - command: raftctl --cluster web leader --here
      check_mode: false
      register: leader
      changed_when: false
      failed_when: false
    - group_by: {key: "{{ 'follows' if leader.rc else 'leads' }}"}
      changed_when: false

# The leader joins first, so that a new health check that fails there is refused before the followers get it.
- hosts: leads:follows
  become: true
  gather_facts: false
  serial: 1
  tasks:
    - command:
        cmd: raftctl join --json {{ dry_run }} {{ untried }}
        stdin: "{{ hostvars[source].invitation.stdout | string }}"
      # After a dry run of update, the invitation does not have a new machine yet.
      when: file.stat.exists or not (ansible_check_mode and hostvars[source]['update'].changed)
      check_mode: false
      register: join
      changed_when: join.rc == 0 and (join.stdout | from_json).changed
      failed_when: false
      no_log: true
    - fail: {msg: "{{ join.stderr or join.msg }}"}
      when: join is not skipped and join.rc != 0

# One machine at a time, the leader last.
- hosts: follows:leads
  become: true
  gather_facts: false
  serial: 1
  tasks:
    - systemd: {name: raftd@web, state: restarted}
      when: join is not skipped and (join.stdout | from_json).needsRestart
    - command: raftctl --cluster web wait --ready
      changed_when: false
