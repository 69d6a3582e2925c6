//! A native search of examples/consensus/safekeepers.py alone: the baseline of designs.py.
//!
//!     rustc --edition 2024 -O benchmarks/safekeepers.rs --out-dir build
//!     build/safekeepers --proposers 1 --terms 4
//!
//! It is plain Rust with the standard library, and is not tuned. The search is depth-first,
//! clones a whole state for each step, and stores 64-bit fingerprints. It checks agreement, but
//! gives no counterexample. It has two reductions:
//!
//! - Symmetry: the acceptors are sorted. `--no-symmetry` turns that off.
//! - Dead messages: what no handler will ever take is dropped. `--no-reduction` turns that off.
//!
//! With both options, it counts the same states as paxiom does with them.

use std::collections::{BTreeSet, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::process::exit;

const ACCEPTORS: usize = 3;
const MAJORITY: usize = ACCEPTORS / 2 + 1;
const MAX_PROPOSERS: usize = 2;
const MAX_ENTRIES: u8 = 2;
const USAGE: &str =
    "usage: safekeepers [--proposers 1|2] [--terms NUMBER] [--no-symmetry] [--no-reduction]";

type Term = u8;

/// A term, with the length of the log when it began.
#[derive(Clone, Copy, Hash, PartialEq, Eq, PartialOrd, Ord)]
struct Start {
    term: Term,
    length: u8,
}

/// Entries, each of which is just its term, and the starts of terms.
#[derive(Clone, Hash, PartialEq, Eq, PartialOrd, Ord)]
struct Log {
    starts: Vec<Start>,
    entries: Vec<Term>,
}

impl Log {
    fn length(&self) -> u8 {
        self.entries.len() as u8
    }

    /// Returns the starts that do not lie beyond the end of the log.
    fn reached_starts(&self) -> Vec<Start> {
        let mut starts = self.starts.clone();
        starts.retain(|start| start.length <= self.length());
        starts
    }

    /// Orders logs by the last term that they have reached, and then by length.
    fn rank(&self) -> (Term, u8) {
        (self.reached_starts().last().unwrap().term, self.length())
    }

    /// Adopts the starts of a proposer, and drops the entries after the last common term.
    fn following(&self, starts: &[Start]) -> Log {
        let own = self.reached_starts();
        let pairs = own.iter().zip(starts);
        let common = pairs.filter(|(ours, theirs)| ours == theirs).count();
        let mut end = self.length();
        for history in [&own[..], starts] {
            if let Some(start) = history.get(common) {
                end = end.min(start.length);
            }
        }
        Log {
            starts: starts.to_vec(),
            entries: self.entries[..end as usize].to_vec(),
        }
    }
}

/// `Vote` and `Flushed` go to a proposer, and the others to an acceptor.
#[derive(Clone, Hash, PartialEq, Eq, PartialOrd, Ord)]
enum Message {
    RequestVote { term: Term },
    Vote { term: Term, log: Log },
    Elected { term: Term, starts: Vec<Start> },
    Append { term: Term, index: u8, entry: Term },
    Flushed { term: Term, length: u8 },
}

impl Message {
    /// Whether a handler may still take this message. Terms only grow, so a dead one stays dead.
    fn is_live(&self, acceptor_term: Term, proposer: &Proposer) -> bool {
        match *self {
            Message::RequestVote { term } => term > acceptor_term,
            Message::Elected { term, .. } | Message::Append { term, .. } => term >= acceptor_term,
            Message::Vote { term, .. } => term == proposer.term && proposer.log.is_none(),
            Message::Flushed { term, .. } => term == proposer.term,
        }
    }
}

/// An acceptor, with all else that concerns it. No other part of a state names an acceptor, so
/// sorting them gives the representative under symmetry.
#[derive(Clone, Hash, PartialEq, Eq, PartialOrd, Ord)]
struct Acceptor {
    term: Term,
    log: Log,
    /// The sorted messages to and from this acceptor, each with the proposer at the other end.
    in_flight: Vec<(u8, Message)>,
    /// The vote that each proposer has received from this acceptor.
    votes: [Option<Log>; MAX_PROPOSERS],
    /// The length of this acceptor's copy, as each proposer knows it.
    flushed: [Option<u8>; MAX_PROPOSERS],
}

impl Acceptor {
    /// Puts a message between this acceptor and a proposer, in either direction.
    fn send(&mut self, proposer: usize, message: Message) {
        let envelope = (proposer as u8, message);
        let position = self.in_flight.partition_point(|other| *other < envelope);
        self.in_flight.insert(position, envelope);
    }

    /// Tells a proposer how much of its log this acceptor has.
    fn acknowledge(&mut self, proposer: usize) {
        let (term, length) = (self.term, self.log.length());
        self.send(proposer, Message::Flushed { term, length });
    }
}

/// A proposer has a log once it is elected.
#[derive(Clone, Hash, Default)]
struct Proposer {
    term: Term,
    log: Option<Log>,
    commit: u8,
}

#[derive(Clone, Hash)]
struct State {
    proposers: Vec<Proposer>,
    acceptors: [Acceptor; ACCEPTORS],
    /// Every entry that a proposer has committed, after its index.
    committed: BTreeSet<(u8, Term)>,
}

impl State {
    fn initial(proposers: usize) -> State {
        let acceptor = Acceptor {
            term: 0,
            log: Log {
                starts: vec![Start { term: 0, length: 0 }],
                entries: Vec::new(),
            },
            in_flight: Vec::new(),
            votes: Default::default(),
            flushed: Default::default(),
        };
        State {
            proposers: vec![Proposer::default(); proposers],
            acceptors: std::array::from_fn(|_| acceptor.clone()),
            committed: BTreeSet::new(),
        }
    }

    /// Adds the state after each timer and each delivery to `successors`.
    fn expand(&self, max_term: Term, successors: &mut Vec<State>) {
        for (proposer, Proposer { term, log, .. }) in self.proposers.iter().enumerate() {
            if *term < max_term {
                successors.push(self.clone().restart(proposer));
            }
            if log.as_ref().is_some_and(|log| log.length() < MAX_ENTRIES) {
                successors.push(self.clone().write(proposer));
            }
        }
        for (acceptor, Acceptor { in_flight, .. }) in self.acceptors.iter().enumerate() {
            for position in 0..in_flight.len() {
                let is_copy = position > 0 && in_flight[position - 1] == in_flight[position];
                if !is_copy {
                    successors.extend(self.deliver(acceptor, position));
                }
            }
        }
    }

    /// A proposer forgets everything, and begins the next term.
    fn restart(mut self, proposer: usize) -> State {
        let term = self.proposers[proposer].term + 1;
        self.proposers[proposer] = Proposer {
            term,
            ..Proposer::default()
        };
        for acceptor in &mut self.acceptors {
            acceptor.votes[proposer] = None;
            acceptor.flushed[proposer] = None;
            acceptor.send(proposer, Message::RequestVote { term });
        }
        self
    }

    /// An elected proposer appends an entry, and sends it to the acceptors that have all others.
    fn write(mut self, proposer: usize) -> State {
        let term = self.proposers[proposer].term;
        let log = self.proposers[proposer].log.as_mut().unwrap();
        let (index, entry) = (log.length(), term);
        log.entries.push(entry);
        for acceptor in &mut self.acceptors {
            if acceptor.flushed[proposer] == Some(index) {
                acceptor.send(proposer, Message::Append { term, index, entry });
            }
        }
        self
    }

    /// Delivers one of an acceptor's messages in flight, unless no handler takes it now.
    fn deliver(&self, acceptor: usize, position: usize) -> Option<State> {
        let keeper = &self.acceptors[acceptor];
        let (proposer, message) = &keeper.in_flight[position];
        let proposer = *proposer as usize;
        let writer = &self.proposers[proposer];
        let without_message = || {
            let mut next = self.clone();
            next.acceptors[acceptor].in_flight.remove(position);
            next
        };
        let mut next;
        match *message {
            Message::RequestVote { term } if term > keeper.term => {
                let log = Log {
                    starts: keeper.log.reached_starts(),
                    entries: keeper.log.entries.clone(),
                };
                next = without_message();
                next.acceptors[acceptor].term = term;
                next.acceptors[acceptor].send(proposer, Message::Vote { term, log });
            }
            Message::Elected { term, ref starts } if term >= keeper.term => {
                next = without_message();
                next.acceptors[acceptor].term = term;
                next.acceptors[acceptor].log = keeper.log.following(starts);
                next.acceptors[acceptor].acknowledge(proposer);
            }
            Message::Append { term, index, entry }
                if term == keeper.term && index == keeper.log.length() =>
            {
                next = without_message();
                next.acceptors[acceptor].log.entries.push(entry);
                next.acceptors[acceptor].acknowledge(proposer);
            }
            Message::Vote { term, ref log } if term == writer.term && writer.log.is_none() => {
                next = without_message();
                next.on_vote(proposer, acceptor, log);
            }
            Message::Flushed { term, length } if term == writer.term && writer.log.is_some() => {
                next = without_message();
                next.on_flushed(proposer, acceptor, length);
            }
            _ => return None,
        }
        Some(next)
    }

    /// With the votes of a majority, a proposer adopts the most recent of their logs.
    fn on_vote(&mut self, proposer: usize, voter: usize, log: &Log) {
        self.acceptors[voter].votes[proposer] = Some(log.clone());
        let acceptors = self.acceptors.iter();
        let votes = acceptors.filter_map(|acceptor| acceptor.votes[proposer].as_ref());
        if votes.clone().count() < MAJORITY {
            return;
        }
        let mut log = votes.max_by_key(|log| log.rank()).unwrap().clone();
        let (term, length) = (self.proposers[proposer].term, log.length());
        log.starts.push(Start { term, length });
        for acceptor in &mut self.acceptors {
            let starts = log.starts.clone();
            acceptor.votes[proposer] = None;
            acceptor.send(proposer, Message::Elected { term, starts });
        }
        self.proposers[proposer].log = Some(log);
    }

    /// A proposer sends the next entry, and commits what a majority has, if that reaches its term.
    fn on_flushed(&mut self, proposer: usize, sender: usize, index: u8) {
        let writer = &mut self.proposers[proposer];
        let (term, log) = (writer.term, writer.log.as_ref().unwrap());
        self.acceptors[sender].flushed[proposer] = Some(index);
        if let Some(&entry) = log.entries.get(index as usize) {
            self.acceptors[sender].send(proposer, Message::Append { term, index, entry });
        }
        let acceptors = self.acceptors.each_ref();
        let mut lengths = acceptors.map(|acceptor| acceptor.flushed[proposer].unwrap_or(0));
        lengths.sort();
        let commit = lengths[ACCEPTORS - MAJORITY];
        if commit > writer.commit && commit >= log.starts.last().unwrap().length {
            writer.commit = commit;
            let entries = log.entries.iter().copied();
            self.committed.extend((0..commit).zip(entries));
        }
    }

    fn drop_dead_messages(&mut self) {
        let proposers = &self.proposers;
        for acceptor in &mut self.acceptors {
            let term = acceptor.term;
            acceptor.in_flight.retain(|(proposer, message)| {
                message.is_live(term, &proposers[*proposer as usize])
            });
        }
    }

    /// Whether no two different entries are committed at one index.
    fn has_agreement(&self) -> bool {
        let indexes: BTreeSet<u8> = self.committed.iter().map(|(index, _)| *index).collect();
        indexes.len() == self.committed.len()
    }

    fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.hash(&mut hasher);
        hasher.finish()
    }
}

/// The options have the names and the defaults of paxiom's.
struct Options {
    proposers: usize,
    terms: Term,
    symmetry: bool,
    reduction: bool,
}

fn parse_options() -> Option<Options> {
    let mut options = Options {
        proposers: 2,
        terms: 2,
        symmetry: true,
        reduction: true,
    };
    let mut words = std::env::args().skip(1);
    while let Some(word) = words.next() {
        match word.as_str() {
            "--proposers" => options.proposers = words.next()?.parse().ok()?,
            "--terms" => options.terms = words.next()?.parse().ok()?,
            "--no-symmetry" => options.symmetry = false,
            "--no-reduction" => options.reduction = false,
            _ => return None,
        }
    }
    let is_valid = (1..=MAX_PROPOSERS).contains(&options.proposers);
    is_valid.then_some(options)
}

fn count_states(options: &Options) -> usize {
    let initial = State::initial(options.proposers);
    let mut visited = HashSet::from([initial.fingerprint()]);
    let mut stack = vec![initial];
    let mut successors = Vec::new();
    while let Some(state) = stack.pop() {
        assert!(state.has_agreement(), "agreement is violated");
        state.expand(options.terms, &mut successors);
        for mut successor in successors.drain(..) {
            if options.reduction {
                successor.drop_dead_messages();
            }
            if options.symmetry {
                successor.acceptors.sort();
            }
            if visited.insert(successor.fingerprint()) {
                stack.push(successor);
            }
        }
    }
    visited.len()
}

fn main() {
    let Some(options) = parse_options() else {
        eprintln!("{USAGE}");
        exit(2);
    };
    println!("{} distinct states", count_states(&options));
}
