# The cluster of "Get started", on the machines of the group web, which have raft and nginx installed.
# To change it, edit the words or the group, and run this again. To remove a flag, add --without.
# To remove a machine or to change the timing, use raftctl update by hand first, because the order matters.
- hosts: web
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    words: web {{ groups.web | join(' ') }} --unit nginx --floating-ip 10.0.1.99/24
    # A replaced machine joins, even if it is the first of the group.
    source: "{{ (groups.has_cluster_True | default(groups.web))[0] }}"
  tasks:
    - stat: {path: /etc/raft/web.json}
      register: file
    - group_by: {key: "has_cluster_{{ file.stat.exists }}"}
      changed_when: false
    - command: raftctl init {{ words }}
      when: inventory_hostname == source and not file.stat.exists
    - command: raftctl update --json {{ words }}
      when: inventory_hostname == source
      register: update
      changed_when: update.rc == 0 and (update.stdout | from_json).changed
    - command: raftctl invite web
      when: inventory_hostname == source
      register: invitation
      changed_when: false
      no_log: true  # An invitation has the key.
    - command:
        cmd: raftctl join --json
        stdin: "{{ hostvars[source].invitation.stdout | string }}"
      register: join
      changed_when: join.rc == 0 and (join.stdout | from_json).changed
      no_log: true
    - command: raftctl --cluster web leader --here
      register: leader
      changed_when: false
      failed_when: false
    - group_by: {key: "{{ 'follows' if leader.rc else 'leads' }}"}
      changed_when: false

# One machine at a time, the leader last.
- hosts: follows:leads
  become: true
  gather_facts: false
  serial: 1
  tasks:
    - systemd: {name: raftd@web, state: restarted}
      when: (join.stdout | from_json).needsRestart
    - command: raftctl --cluster web wait --ready
      changed_when: false
