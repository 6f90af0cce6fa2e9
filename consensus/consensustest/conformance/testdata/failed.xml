<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="quorate plugin verify" tests="5" failures="2" errors="0" time="90">
  <testsuite name="my-raft 0.3 &lt;beta&gt;" tests="5" failures="2" errors="0" skipped="1" time="90" timestamp="2026-11-23T12:00:00">
    <properties>
      <property name="backend" value="my-raft"></property>
      <property name="version" value="0.3 &lt;beta&gt;"></property>
      <property name="contract" value="1.0"></property>
      <property name="sha256" value="abababababababababababababababababababababababababababababababab"></property>
      <property name="front" value="binary"></property>
      <property name="level" value="3"></property>
      <property name="quick" value="true"></property>
      <property name="seed" value="7"></property>
      <property name="can carry topics" value="no: it breaks G1, T2"></property>
      <property name="not offered" value="leader-transfer, learners"></property>
    </properties>
    <testcase name="04 sizes" classname="my-raft.level1" time="1.5"></testcase>
    <testcase name="28 performance card, one replica" classname="my-raft.level1" time="1">
      <system-out>commit_p50_ms 1.00&#xA;commit_p99_ms 3.25&#xA;</system-out>
    </testcase>
    <testcase name="09 elections" classname="my-raft.level2" time="4">
      <failure message="T2: replicas 1 &amp; 2 both lead in term &#34;3&#34; &lt;again&gt;" type="T2 kit">T2: replicas 1 &amp; 2 both lead in term &#34;3&#34; &lt;again&gt;&#xA;kit: a panic&#xA;of two lines&#xA;rule T2: At most one replica leads in a term.&#xA;stderr of replica 2: WARN no quorum term=3&#xA;  0.250s  replica 1 is killed&#xA;  1.500s  T2 is broken&#xA;repeat it: quorate plugin verify ./my-raft --seed 7 --only &#39;09 elections&#39;</failure>
      <system-out>T5: stepping down took up to 0.310 s (limit 0.4 s)&#xA;</system-out>
    </testcase>
    <testcase name="26 an upgrade in place" classname="my-raft.level1" time="0">
      <skipped message="no earlier version was given"></skipped>
    </testcase>
    <testcase name="30 topics: groups open at run time" classname="my-raft.topics" time="2">
      <failure message="G1: group 2: no leader was ready for 30s" type="G1">G1: group 2: no leader was ready for 30s&#xA;rule G1: Independent groups open at any time, in a process without the metadata group.</failure>
    </testcase>
  </testsuite>
</testsuites>
