-- Two-phase commit in Murphi, step by step as in examples/tla/transaction_commit.py.

const
  MANAGERS: 9;

type
  manager: 0 .. MANAGERS - 1;

var
  phase: array [manager] of enum { working, prepared, committed, aborted };
  sent: array [manager] of boolean;  -- the message "prepared"
  heard: array [manager] of boolean;  -- that message
  decision: enum { none, commit, abort };

startstate begin
  for m: manager do
    phase[m] := working;
    sent[m] := false;
    heard[m] := false;
  end;
  decision := none;
end;

ruleset m: manager do
  rule "prepare" phase[m] = working ==> begin
    phase[m] := prepared;
    sent[m] := true;
  end;

  rule "choose to abort" phase[m] = working ==> begin
    phase[m] := aborted;
  end;

  rule "hear" decision = none & sent[m] ==> begin
    heard[m] := true;
  end;

  rule "commit" decision = commit ==> begin
    phase[m] := committed;
  end;

  rule "abort" decision = abort ==> begin
    phase[m] := aborted;
  end;
end;

rule "decide to commit" decision = none & forall m: manager do heard[m] end ==> begin
  decision := commit;
end;

rule "decide to abort" decision = none ==> begin
  decision := abort;
end;

invariant "consistent"
  forall a: manager do
    forall b: manager do
      phase[a] = committed -> phase[b] != aborted
    end
  end;
