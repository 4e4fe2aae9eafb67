//! epoll. The entries for sockets and other epolls are here. A real epoll has the rest.

use alloc::{collections::BTreeMap, vec::Vec};

use super::{
    descriptors::{Kind, status_flags},
    polling::{Timeout, real_events},
};
use crate::abi::{errno::*, io::*};
use crate::line::{Interest, SocketCall, SocketMessage};
use crate::program::{
    Process,
    kernel::{Answer, syscall},
    user::UserPtr,
};

const FLAGS: u32 = EPOLLET | EPOLLONESHOT | EPOLLEXCLUSIVE | EPOLLWAKEUP;

pod! {
    pub struct EpollEvent {
        events: u32,
        padding: [u8; crate::abi::arch::EPOLL_PADDING],
        data: [u8; 8],
    }
}

#[derive(Default)]
pub struct Epolls(BTreeMap<u64, Epoll>);

#[derive(Default)]
struct Epoll {
    /// By target and descriptor. Each has the value of `waits` at which it was last reported.
    interests: BTreeMap<(u64, i32), (Interest, u64)>,
    waits: u64,
    /// Whether the real epoll has ever had anything but private pipes.
    has_outside_events: bool,
}

impl Epolls {
    pub fn update(&mut self, it: Interest) {
        let Some(Epoll { interests, waits, .. }) = self.0.get_mut(&it.epoll) else { return };
        let key = (it.target, it.descriptor);
        if it.is_deleted {
            interests.remove(&key)
        } else {
            interests.insert(key, (it, *waits))
        };
    }

    /// A socket or an epoll is closed.
    pub fn forget(&mut self, id: u64) {
        self.0.remove(&id);
        for epoll in self.0.values_mut() {
            epoll.interests.extract_if((id, 0)..=(id, i32::MAX), |_, _| true).for_each(drop);
        }
    }
}

impl Process {
    pub fn epoll_create(&mut self, flags: u64) -> Answer {
        let descriptor = syscall!(epoll_create1, flags)?;
        let id = self.socket_call(0, SocketCall::CreateEpoll, None)?.result as u64;
        self.descriptors.epolls.0.insert(id, Epoll::default());
        Ok(self.descriptors.set(descriptor, Kind::Epoll(id)))
    }

    fn epoll(&mut self, descriptor: i32) -> Result<(u64, &mut Epoll), Stop> {
        let Kind::Epoll(id) = self.descriptors.kind(descriptor) else {
            return status_flags(descriptor).and(Err(EINVAL));
        };
        Ok((id, self.descriptors.epolls.0.entry(id).or_default()))
    }

    // Harmless: `EPOLLEXCLUSIVE` wakes every epoll, as Linux may.
    pub fn epoll_ctl(
        &mut self,
        own: i32,
        operation: i32,
        descriptor: i32,
        place: UserPtr<EpollEvent>,
    ) -> Answer {
        let is_deleted = operation == EPOLL_CTL_DEL;
        let event = if is_deleted { EpollEvent::default() } else { place.read()? };
        if !self.descriptors.kind(descriptor).is_socket()
            && !self.descriptors.is_private_pipe(descriptor)
            && let Ok((_, epoll)) = self.epoll(own)
        {
            epoll.has_outside_events = true;
        }
        let target = match self.descriptors.kind(descriptor) {
            Kind::Socket(id) => id,
            // The real kernel rejects loops.
            Kind::Epoll(id) => syscall!(
                epoll_ctl,
                own,
                operation,
                descriptor,
                &EpollEvent { events: event.events & FLAGS, ..event }
            )
            .and(Ok(id))?,
            _ => {
                return status_flags(descriptor)
                    .and_then(|_| syscall!(epoll_ctl, own, operation, descriptor, &event))
                    .inspect(|_| self.touch(own));
            }
        };
        let (epoll, Epoll { interests, .. }) = self.epoll(own)?;
        let (events, former) = (event.events | POLLERR | POLLHUP, interests.get(&(target, descriptor)));
        let may_be_exclusive = operation == EPOLL_CTL_ADD
            && events & !(POLLIN | POLLOUT | POLLERR | POLLHUP | FLAGS & !EPOLLONESHOT) == 0;
        match (operation, former) {
            _ if events & EPOLLEXCLUSIVE != 0 && !may_be_exclusive => return Err(EINVAL),
            (EPOLL_CTL_ADD, Some(_)) => return Err(EEXIST),
            (EPOLL_CTL_MOD | EPOLL_CTL_DEL, None) => return Err(ENOENT),
            (EPOLL_CTL_MOD, Some(it)) if it.0.events & EPOLLEXCLUSIVE == 0 => {}
            (EPOLL_CTL_ADD | EPOLL_CTL_DEL, _) => {}
            _ => return Err(EINVAL),
        }
        let interest = Interest {
            epoll,
            target,
            descriptor,
            is_deleted,
            events,
            data: u64::from_ne_bytes(event.data),
            next_edge: 0,
        };
        self.set_interest(interest, operation == EPOLL_CTL_ADD || self.descriptors.is_shared(own));
        self.scheduler.news += 1;
        Ok(0)
    }

    fn set_interest(&mut self, interest: Interest, concerns_simulator: bool) {
        if concerns_simulator {
            self.line.tell(SocketMessage::Watches { interest: interest.clone() });
        }
        self.descriptors.epolls.update(interest);
    }

    /// Which of `events`, or which troubles, a socket or an epoll has. And how often it has woken waiters for `edges`.
    pub(super) fn readiness(&self, id: u64, events: u32, edges: u32) -> (u32, u64) {
        const INPUT: u32 = POLLIN | POLLRDNORM;
        if let Some(epoll) = self.descriptors.epolls.0.get(&id) {
            let real = self.descriptors.all().find(|it| it.1 == Kind::Epoll(id));
            let is_ready = real.is_some_and(|it| real_events(it.0, POLLIN) != 0)
                || epoll.interests.values().any(|it| self.report_of(&it.0).is_some());
            // The real epoll does not show its edges, so any news counts as one.
            return (if is_ready { events & INPUT } else { 0 }, self.scheduler.news);
        }
        let Some(view) = self.descriptors.sockets.views.get(&id) else { return (0, 0) };
        let count = |awaited: u32, count: u64| if edges & awaited != 0 { count } else { 0 };
        (
            (view.events | if view.unread.is_empty() { 0 } else { INPUT }) & (events | POLLERR | POLLHUP),
            view.state_edges
                + count(INPUT | POLLPRI, view.input_edges)
                + count(POLLOUT | POLLWRNORM, view.output_edges),
        )
    }

    fn report_of(&self, it: &Interest) -> Option<(u32, u64)> {
        Some(self.readiness(it.target, it.events, it.events))
            .filter(|(events, edges)| events & it.events != 0 && *edges >= it.next_edge)
    }

    pub fn epoll_wait(
        &mut self,
        own: i32,
        to: UserPtr<EpollEvent>,
        room: i32,
        timeout: Timeout,
        mask: [u64; 2],
    ) -> Answer {
        if !(1..=i32::MAX / size_of::<EpollEvent>() as i32).contains(&room) {
            return Err(EINVAL);
        }
        self.wait_until_ready(timeout, mask, |process| process.take_events(own, to, room as usize))
    }

    /// If not all events fit, those go first that have waited longest. The seed orders the result.
    fn take_events(&mut self, own: i32, to: UserPtr<EpollEvent>, room: usize) -> Answer {
        let (id, epoll) = self.epoll(own)?;
        epoll.waits += 1;
        let epoll = &self.descriptors.epolls.0[&id];
        let mut ready: Vec<_> = epoll
            .interests
            .values()
            .filter_map(|(it, last)| Some((*last, self.report_of(it)?, it.clone())))
            .collect();
        let real = match room - if epoll.waits.is_multiple_of(2) { ready.len().min(room) } else { 0 } {
            0 => 0,
            room if epoll.has_outside_events => syscall!(epoll_pwait, own, to, room, 0, 0)?,
            _ if self.descriptors.is_quiet(own) => 0,
            room => {
                let count = syscall!(epoll_pwait, own, to, room, 0, 0)?;
                if count == 0 {
                    self.descriptors.note_quiet(own);
                }
                count
            }
        };
        let mut events = to.read_all(real)?;
        // The order of the real ready list depends on past events, which a branch of the run has not had.
        events.sort_unstable_by_key(|it| (it.data, it.events));
        if ready.len() > room - events.len() {
            self.shuffle_events(&mut ready);
            ready.sort_by_key(|it| it.0);
            ready.truncate(room - events.len());
        }
        events.extend(ready.iter().map(|(_, (events, _), it)| EpollEvent {
            events: *events,
            data: it.data.to_ne_bytes(),
            ..EpollEvent::default()
        }));
        self.shuffle_events(&mut events);
        to.write_all(&events)?;
        for (_, (_, edges), mut it) in ready {
            let changes = it.events & (EPOLLONESHOT | EPOLLET);
            match changes {
                0 => {}
                EPOLLET => it.next_edge = edges + 1,
                _ => it.events &= FLAGS,
            }
            self.set_interest(it, changes != 0 && self.descriptors.is_shared(own));
        }
        Ok(events.len() as u64)
    }

    fn shuffle_events<T>(&mut self, list: &mut [T]) {
        (1..list.len()).for_each(|nth| list.swap(nth, self.scheduler.draw(nth as u64 + 1) as usize));
    }
}
